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

  // Book an appointment.
  askName: ['I can book an appointment for you. What is your name?', 'Ich kann einen Termin für Sie buchen. Wie ist Ihr Name?', 'Я могу записать вас на приём. Как вас зовут?'],
  askDay: ['Which day would you like to come?', 'An welchem Tag möchten Sie kommen?', 'В какой день вы хотели бы прийти?'],
  dayKeys: [
    'You can also enter four digits: two for the day, and two for the month. Then press the hash key.',
    'Sie können auch vier Ziffern eingeben: zwei für den Tag und zwei für den Monat. Drücken Sie danach die Raute-Taste.',
    'Можно также набрать четыре цифры: две для числа и две для месяца. Затем нажмите решётку.',
  ],
  monthFirstDayKeys: [
    'You can also enter four digits: two for the month, and two for the day. Then press the pound key.',
    'Sie können auch vier Ziffern eingeben: zwei für den Monat und zwei für den Tag. Drücken Sie danach die Raute-Taste.',
    'Можно также набрать четыре цифры: две для месяца и две для числа. Затем нажмите решётку.',
  ],
  askTime: ['At what time?', 'Um wie viel Uhr?', 'В какое время?'],
  timeKeys: [
    'You can also enter the time as four digits. For half past two in the afternoon, press one, four, three, zero.',
    'Sie können die Uhrzeit auch mit vier Ziffern eingeben. Für vierzehn Uhr dreißig drücken Sie eins, vier, drei, null.',
    'Можно также набрать время четырьмя цифрами. Например, четырнадцать тридцать: один, четыре, три, ноль.',
  ],
  timeTaken: [
    'I am sorry, that time is taken. Please choose another, or ask for an agent.',
    'Dieser Termin ist leider vergeben. Wählen Sie bitte einen anderen, oder fragen Sie nach einem Mitarbeiter.',
    'К сожалению, это время занято. Выберите другое или попросите оператора.',
  ],
  booked: ['Your appointment is booked.', 'Ihr Termin ist gebucht.', 'Вы записаны.'],
  bookingFailed: [
    'I could not confirm your appointment. An agent will help you.',
    'Ich konnte Ihren Termin nicht bestätigen. Ein Mitarbeiter hilft Ihnen weiter.',
    'Не удалось подтвердить запись. Вам поможет оператор.',
  ],

  // Take an order.
  askAddress: [
    'I can take your order. Which address shall we deliver to?',
    'Ich kann Ihre Bestellung aufnehmen. An welche Adresse sollen wir liefern?',
    'Я могу принять ваш заказ. По какому адресу его доставить?',
  ],
  askProduct: [
    'What would you like: still water, sparkling water or apple juice?',
    'Was möchten Sie bestellen: stilles Wasser, Sprudelwasser oder Apfelsaft?',
    'Что вы хотите заказать: питьевую воду, газировку или яблочный сок?',
  ],
  productKeys: [
    'You can also press 1 for still water, 2 for sparkling water, or 3 for apple juice.',
    'Sie können auch die 1 für stilles Wasser, die 2 für Sprudelwasser oder die 3 für Apfelsaft drücken.',
    'Можно также нажать клавишу: 1 — питьевая вода, 2 — газировка, 3 — яблочный сок.',
  ],
  askQuantity: ['How many crates?', 'Wie viele Kisten?', 'Сколько ящиков?'],
  quantityKeys: [
    'You can also enter the number, followed by the hash key.',
    'Sie können die Anzahl auch eingeben und danach die Raute-Taste drücken.',
    'Можно также набрать количество и нажать решётку.',
  ],
  askDeliveryDay: ['Which day shall we deliver?', 'An welchem Tag sollen wir liefern?', 'В какой день доставить заказ?'],
  yourOrder: ['This is your order.', 'Das ist Ihre Bestellung.', 'Вот ваш заказ.'],
  quantityIs: ['Number of crates:', 'Anzahl der Kisten:', 'Количество ящиков:'],
  deliveryIs: ['Delivery:', 'Lieferung:', 'Доставка:'],
  confirmOrder: [
    'Shall I place this order? Say yes or press 1. To change it, say no or press 2.',
    'Soll ich die Bestellung aufgeben? Sagen Sie ja oder drücken Sie die 1. Zum Ändern sagen Sie nein oder drücken die 2.',
    'Оформить заказ? Скажите «да» или нажмите 1. Чтобы изменить его, скажите «нет» или нажмите 2.',
  ],
  dayTaken: [
    'I am sorry, all deliveries on that day are taken. Please choose another, or ask for an agent.',
    'An diesem Tag sind leider alle Liefertermine vergeben. Wählen Sie bitte einen anderen, oder fragen Sie nach einem Mitarbeiter.',
    'К сожалению, в этот день доставка занята. Выберите другой день или попросите оператора.',
  ],
  soldOut: [
    'I am sorry, that is sold out. Please choose something else, or ask for an agent.',
    'Das ist leider ausverkauft. Wählen Sie bitte etwas anderes, oder fragen Sie nach einem Mitarbeiter.',
    'К сожалению, этот товар закончился. Выберите другой или попросите оператора.',
  ],
  ordered: ['Thank you. Your order is placed.', 'Vielen Dank. Ihre Bestellung ist aufgegeben.', 'Спасибо. Ваш заказ оформлен.'],
  orderNumberIs: ['Your order number is', 'Ihre Bestellnummer lautet', 'Номер заказа:'],
  totalIs: ['The total is', 'Der Gesamtbetrag ist', 'Сумма заказа:'],
  orderFailed: [
    'I could not confirm your order. An agent will help you.',
    'Ich konnte Ihre Bestellung nicht bestätigen. Ein Mitarbeiter hilft Ihnen weiter.',
    'Не удалось подтвердить заказ. Вам поможет оператор.',
  ],
} satisfies Record<string, Translations>;

/** The example products of the order template. Each has its name, followed by other words that callers use for it. */
export const TEMPLATE_PRODUCTS: Record<TemplateLanguage, [string, ...string[]][]> = {
  en: [['still water', 'still', 'plain water'], ['sparkling water', 'sparkling', 'fizzy water', 'soda water'], ['apple juice', 'juice']],
  de: [['stilles Wasser', 'still'], ['Sprudelwasser', 'Sprudel', 'Mineralwasser'], ['Apfelsaft', 'Saft']],
  ru: [['питьевая вода', 'простая вода'], ['газировка', 'газированная вода', 'минералка'], ['яблочный сок', 'сок']],
};
