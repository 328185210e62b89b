// What callers hear in the flows that templates create. The texts are in the callers' language, which need not be the user's.
import type { Translations } from '../i18n.ts';

export const TEMPLATE_LANGUAGES = ['en', 'de', 'ru'] as const;
export type TemplateLanguage = typeof TEMPLATE_LANGUAGES[number];

/** `{queue}` stands for the display name of a queue, and `{key}` for a DTMF key. */
export const TEMPLATE_PROMPTS = {
  welcome: ['Thank you for calling.', 'Vielen Dank für Ihren Anruf.', 'Спасибо за звонок.'],
  queueOption: ['For {queue}, press {key}.', 'Für {queue} drücken Sie die {key}.', 'Чтобы связаться с отделом «{queue}», нажмите {key}.'],
  voicemailOption: ['To leave a message, press {key}.', 'Um eine Nachricht zu hinterlassen, drücken Sie die {key}.', 'Чтобы оставить сообщение, нажмите {key}.'],
  closed: [
    'We are closed at the moment, but you can leave us a message.',
    'Sie rufen außerhalb unserer Öffnungszeiten an, können uns aber eine Nachricht hinterlassen.',
    'Сейчас мы не работаем, но вы можете оставить нам сообщение.',
  ],
  offerCallback: [
    'If you would like us to call you back, press 1. You keep your place in line. Otherwise, please stay on the line.',
    'Wenn wir Sie zurückrufen sollen, drücken Sie die 1. Sie behalten Ihren Platz in der Warteschlange. Andernfalls bleiben Sie bitte am Apparat.',
    'Если хотите, чтобы мы вам перезвонили, нажмите 1. Ваше место в очереди сохранится. Иначе оставайтесь, пожалуйста, на линии.',
  ],
  callbackTaken: [
    'Thank you. We will call you back. If you hear music next, we cannot call your number, so please stay on the line.',
    'Vielen Dank. Wir rufen Sie zurück. Falls Sie gleich Musik hören, können wir Ihre Nummer nicht anrufen. Bleiben Sie dann bitte am Apparat.',
    'Спасибо. Мы вам перезвоним. Если сейчас заиграет музыка, значит, мы не можем позвонить на ваш номер. Тогда оставайтесь на линии.',
  ],
  enterOrder: [
    'Please enter your order number, followed by the hash key.',
    'Bitte geben Sie Ihre Bestellnummer ein und drücken Sie danach die Raute-Taste.',
    'Введите, пожалуйста, номер заказа и нажмите решётку.',
  ],
  processing: ['We are preparing your order. Goodbye.', 'Wir bereiten Ihre Bestellung gerade vor. Auf Wiederhören.', 'Мы собираем ваш заказ. До свидания.'],
  shipped: ['Your order is on its way. Goodbye.', 'Ihre Bestellung ist unterwegs. Auf Wiederhören.', 'Ваш заказ уже в пути. До свидания.'],
  delivered: ['Your order has been delivered. Goodbye.', 'Ihre Bestellung wurde zugestellt. Auf Wiederhören.', 'Ваш заказ доставлен. До свидания.'],
  orderUnknown: [
    'We could not find the status of your order. An agent will help you.',
    'Wir konnten den Status Ihrer Bestellung nicht finden. Ein Mitarbeiter hilft Ihnen weiter.',
    'Нам не удалось узнать статус заказа. Вам поможет оператор.',
  ],
  reminder: ['Hello. This is a reminder of your appointment.', 'Guten Tag. Wir möchten Sie an Ihren Termin erinnern.', 'Здравствуйте. Напоминаем вам о записи.'],
  reminderOptions: [
    'To confirm it, press 1. To change it, press 2. To receive no more calls from us, press 9.',
    'Zum Bestätigen drücken Sie die 1, zum Ändern die 2. Wenn Sie keine Anrufe mehr von uns wünschen, drücken Sie die 9.',
    'Чтобы подтвердить запись, нажмите 1. Чтобы перенести её, нажмите 2. Чтобы отказаться от наших звонков, нажмите 9.',
  ],
  confirmed: ['Your appointment is confirmed. Goodbye.', 'Ihr Termin ist bestätigt. Auf Wiederhören.', 'Ваша запись подтверждена. До свидания.'],
  optedOut: ['We will not call you again. Goodbye.', 'Wir rufen Sie nicht mehr an. Auf Wiederhören.', 'Мы больше не будем вам звонить. До свидания.'],
  farewell: ['Goodbye.', 'Auf Wiederhören.', 'До свидания.'],
  rateCall: [
    'How satisfied are you with this call? Press a key from 1, for not at all, to 5, for very satisfied.',
    'Wie zufrieden sind Sie mit diesem Gespräch? Drücken Sie eine Taste von 1 für gar nicht bis 5 für sehr zufrieden.',
    'Насколько вы довольны разговором? Нажмите цифру от 1, если совсем не довольны, до 5, если очень довольны.',
  ],
  thanksForRating: ['Thank you for your feedback. Goodbye.', 'Vielen Dank für Ihre Bewertung. Auf Wiederhören.', 'Спасибо за оценку. До свидания.'],
} satisfies Record<string, Translations>;
