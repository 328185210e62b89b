// What callers hear in the flows that templates create. The texts are in the callers' language, which need not be the user's.
import { LANGUAGES, type Translations } from '../i18n.ts';

export const TEMPLATE_LANGUAGES = LANGUAGES;
export type TemplateLanguage = typeof TEMPLATE_LANGUAGES[number];

/** `{queue}` stands for the display name of a queue, and `{key}` for a DTMF key. */
export const TEMPLATE_PROMPTS = {
  welcome: ['Thank you for calling.', 'Vielen Dank für Ihren Anruf.', 'Спасибо за звонок.', 'Gracias por llamar.'],
  queueOption: ['For {queue}, press {key}.', 'Für {queue} drücken Sie die {key}.', 'Чтобы связаться с отделом «{queue}», нажмите {key}.', 'Para {queue}, pulse {key}.'],
  voicemailOption: [
    'To leave a message, press {key}.',
    'Um eine Nachricht zu hinterlassen, drücken Sie die {key}.',
    'Чтобы оставить сообщение, нажмите {key}.',
    'Para dejar un mensaje, pulse {key}.',
  ],
  closed: [
    'We are closed at the moment, but you can leave us a message.',
    'Sie rufen außerhalb unserer Öffnungszeiten an, können uns aber eine Nachricht hinterlassen.',
    'Сейчас мы не работаем, но вы можете оставить нам сообщение.',
    'En este momento estamos fuera del horario de atención, pero puede dejarnos un mensaje.',
  ],
  offerCallback: [
    'If you would like us to call you back, press 1. You keep your place in line. Otherwise, please stay on the line.',
    'Wenn wir Sie zurückrufen sollen, drücken Sie die 1. Sie behalten Ihren Platz in der Warteschlange. Andernfalls bleiben Sie bitte am Apparat.',
    'Если хотите, чтобы мы вам перезвонили, нажмите 1. Ваше место в очереди сохранится. Иначе оставайтесь, пожалуйста, на линии.',
    'Si desea que le devolvamos la llamada, pulse 1. Conservará su turno. De lo contrario, permanezca en línea, por favor.',
  ],
  callbackTaken: [
    'Thank you. We will call you back. If you hear music next, we cannot call your number, so please stay on the line.',
    'Vielen Dank. Wir rufen Sie zurück. Falls Sie gleich Musik hören, können wir Ihre Nummer nicht anrufen. Bleiben Sie dann bitte am Apparat.',
    'Спасибо. Мы вам перезвоним. Если сейчас заиграет музыка, значит, мы не можем позвонить на ваш номер. Тогда оставайтесь на линии.',
    'Gracias. Le devolveremos la llamada. Si a continuación oye música, no podemos llamar a su número; en ese caso, permanezca en línea, por favor.',
  ],
  enterOrder: [
    'Please enter your order number, followed by the hash key.',
    'Bitte geben Sie Ihre Bestellnummer ein und drücken Sie danach die Raute-Taste.',
    'Введите, пожалуйста, номер заказа и нажмите решётку.',
    'Por favor, marque su número de pedido, seguido de la tecla almohadilla o numeral.',
  ],
  processing: [
    'We are preparing your order. Goodbye.',
    'Wir bereiten Ihre Bestellung gerade vor. Auf Wiederhören.',
    'Мы собираем ваш заказ. До свидания.',
    'Estamos preparando su pedido. Hasta pronto.',
  ],
  shipped: [
    'Your order is on its way. Goodbye.',
    'Ihre Bestellung ist unterwegs. Auf Wiederhören.',
    'Ваш заказ уже в пути. До свидания.',
    'Su pedido está en camino. Hasta pronto.',
  ],
  delivered: [
    'Your order has been delivered. Goodbye.',
    'Ihre Bestellung wurde zugestellt. Auf Wiederhören.',
    'Ваш заказ доставлен. До свидания.',
    'Su pedido ya fue entregado. Hasta pronto.',
  ],
  orderUnknown: [
    'We could not find the status of your order. An agent will help you.',
    'Wir konnten den Status Ihrer Bestellung nicht finden. Ein Mitarbeiter hilft Ihnen weiter.',
    'Нам не удалось узнать статус заказа. Вам поможет оператор.',
    'No pudimos encontrar el estado de su pedido. Un agente le atenderá.',
  ],
  reminder: [
    'Hello. This is a reminder of your appointment.',
    'Guten Tag. Wir möchten Sie an Ihren Termin erinnern.',
    'Здравствуйте. Напоминаем вам о записи.',
    'Hola. Le llamamos para recordarle su cita.',
  ],
  reminderOptions: [
    'To confirm it, press 1. To change it, press 2. To receive no more calls from us, press 9.',
    'Zum Bestätigen drücken Sie die 1, zum Ändern die 2. Wenn Sie keine Anrufe mehr von uns wünschen, drücken Sie die 9.',
    'Чтобы подтвердить запись, нажмите 1. Чтобы перенести её, нажмите 2. Чтобы отказаться от наших звонков, нажмите 9.',
    'Para confirmarla, pulse 1. Para cambiarla, pulse 2. Para no recibir más llamadas nuestras, pulse 9.',
  ],
  confirmed: [
    'Your appointment is confirmed. Goodbye.',
    'Ihr Termin ist bestätigt. Auf Wiederhören.',
    'Ваша запись подтверждена. До свидания.',
    'Su cita está confirmada. Hasta pronto.',
  ],
  optedOut: [
    'We will not call you again. Goodbye.',
    'Wir rufen Sie nicht mehr an. Auf Wiederhören.',
    'Мы больше не будем вам звонить. До свидания.',
    'No volveremos a llamarle. Hasta pronto.',
  ],
  farewell: ['Goodbye.', 'Auf Wiederhören.', 'До свидания.', 'Hasta pronto.'],
  rateCall: [
    'How satisfied are you with this call? Press a key from 1, for not at all, to 5, for very satisfied.',
    'Wie zufrieden sind Sie mit diesem Gespräch? Drücken Sie eine Taste von 1 für gar nicht bis 5 für sehr zufrieden.',
    'Насколько вы довольны разговором? Нажмите цифру от 1, если совсем не довольны, до 5, если очень довольны.',
    '¿Cuál es su grado de satisfacción con esta llamada? Pulse una tecla del 1, muy bajo, al 5, muy alto.',
  ],
  thanksForRating: [
    'Thank you for your feedback. Goodbye.',
    'Vielen Dank für Ihre Bewertung. Auf Wiederhören.',
    'Спасибо за оценку. До свидания.',
    'Gracias por su opinión. Hasta pronto.',
  ],

  // Book an appointment.
  askName: [
    'I can book an appointment for you. What is your name?',
    'Ich kann einen Termin für Sie buchen. Wie ist Ihr Name?',
    'Я могу записать вас на приём. Как вас зовут?',
    'Puedo reservarle una cita. ¿Cuál es su nombre?',
  ],
  askDay: ['Which day would you like to come?', 'An welchem Tag möchten Sie kommen?', 'В какой день вы хотели бы прийти?', '¿Qué día desea venir?'],
  dayKeys: [
    'You can also enter four digits: two for the day, and two for the month. Then press the hash key.',
    'Sie können auch vier Ziffern eingeben: zwei für den Tag und zwei für den Monat. Drücken Sie danach die Raute-Taste.',
    'Можно также набрать четыре цифры: две для числа и две для месяца. Затем нажмите решётку.',
    'También puede marcar cuatro dígitos: dos para el día y dos para el mes. Después, pulse la tecla almohadilla o numeral.',
  ],
  monthFirstDayKeys: [
    'You can also enter four digits: two for the month, and two for the day. Then press the pound key.',
    'Sie können auch vier Ziffern eingeben: zwei für den Monat und zwei für den Tag. Drücken Sie danach die Raute-Taste.',
    'Можно также набрать четыре цифры: две для месяца и две для числа. Затем нажмите решётку.',
    'También puede marcar cuatro dígitos: dos para el mes y dos para el día. Después, pulse la tecla almohadilla o numeral.',
  ],
  askTime: ['At what time?', 'Um wie viel Uhr?', 'В какое время?', '¿A qué hora?'],
  timeKeys: [
    'You can also enter the time as four digits. For half past two in the afternoon, press one, four, three, zero.',
    'Sie können die Uhrzeit auch mit vier Ziffern eingeben. Für vierzehn Uhr dreißig drücken Sie eins, vier, drei, null.',
    'Можно также набрать время четырьмя цифрами. Например, четырнадцать тридцать: один, четыре, три, ноль.',
    'También puede marcar la hora con cuatro dígitos. Para las dos y media de la tarde, pulse uno, cuatro, tres, cero.',
  ],
  timeTaken: [
    'I am sorry, that time is taken. Please choose another, or ask for an agent.',
    'Dieser Termin ist leider vergeben. Wählen Sie bitte einen anderen, oder fragen Sie nach einem Mitarbeiter.',
    'К сожалению, это время занято. Выберите другое или попросите оператора.',
    'Lo siento, esa hora está ocupada. Elija otra, o pida hablar con un agente.',
  ],
  booked: ['Your appointment is booked.', 'Ihr Termin ist gebucht.', 'Вы записаны.', 'Su cita está reservada.'],
  bookingFailed: [
    'I could not confirm your appointment. An agent will help you.',
    'Ich konnte Ihren Termin nicht bestätigen. Ein Mitarbeiter hilft Ihnen weiter.',
    'Не удалось подтвердить запись. Вам поможет оператор.',
    'No pude confirmar su cita. Un agente le atenderá.',
  ],

  // Take an order.
  askAddress: [
    'I can take your order. Which address shall we deliver to?',
    'Ich kann Ihre Bestellung aufnehmen. An welche Adresse sollen wir liefern?',
    'Я могу принять ваш заказ. По какому адресу его доставить?',
    'Puedo tomar su pedido. ¿A qué dirección lo enviamos?',
  ],
  askProduct: [
    'What would you like: still water, sparkling water or apple juice?',
    'Was möchten Sie bestellen: stilles Wasser, Sprudelwasser oder Apfelsaft?',
    'Что вы хотите заказать: питьевую воду, газировку или яблочный сок?',
    '¿Qué desea: agua sin gas, agua con gas o jugo de manzana?',
  ],
  productKeys: [
    'You can also press 1 for still water, 2 for sparkling water, or 3 for apple juice.',
    'Sie können auch die 1 für stilles Wasser, die 2 für Sprudelwasser oder die 3 für Apfelsaft drücken.',
    'Можно также нажать клавишу: 1 — питьевая вода, 2 — газировка, 3 — яблочный сок.',
    'También puede pulsar 1 para agua sin gas, 2 para agua con gas o 3 para jugo de manzana.',
  ],
  askQuantity: ['How many crates?', 'Wie viele Kisten?', 'Сколько ящиков?', '¿Cuántas cajas?'],
  quantityKeys: [
    'You can also enter the number, followed by the hash key.',
    'Sie können die Anzahl auch eingeben und danach die Raute-Taste drücken.',
    'Можно также набрать количество и нажать решётку.',
    'También puede marcar la cantidad, seguida de la tecla almohadilla o numeral.',
  ],
  askDeliveryDay: ['Which day shall we deliver?', 'An welchem Tag sollen wir liefern?', 'В какой день доставить заказ?', '¿Qué día desea la entrega?'],
  yourOrder: ['This is your order.', 'Das ist Ihre Bestellung.', 'Вот ваш заказ.', 'Este es su pedido.'],
  quantityIs: ['Number of crates:', 'Anzahl der Kisten:', 'Количество ящиков:', 'Cantidad de cajas:'],
  deliveryIs: ['Delivery:', 'Lieferung:', 'Доставка:', 'Entrega:'],
  confirmOrder: [
    'Shall I place this order? Say yes or press 1. To change it, say no or press 2.',
    'Soll ich die Bestellung aufgeben? Sagen Sie ja oder drücken Sie die 1. Zum Ändern sagen Sie nein oder drücken die 2.',
    'Оформить заказ? Скажите «да» или нажмите 1. Чтобы изменить его, скажите «нет» или нажмите 2.',
    '¿Confirmo este pedido? Diga sí o pulse 1. Para cambiarlo, diga no o pulse 2.',
  ],
  dayTaken: [
    'I am sorry, all deliveries on that day are taken. Please choose another, or ask for an agent.',
    'An diesem Tag sind leider alle Liefertermine vergeben. Wählen Sie bitte einen anderen, oder fragen Sie nach einem Mitarbeiter.',
    'К сожалению, в этот день доставка занята. Выберите другой день или попросите оператора.',
    'Lo siento, ya no quedan entregas para ese día. Elija otro, o pida hablar con un agente.',
  ],
  soldOut: [
    'I am sorry, that is sold out. Please choose something else, or ask for an agent.',
    'Das ist leider ausverkauft. Wählen Sie bitte etwas anderes, oder fragen Sie nach einem Mitarbeiter.',
    'К сожалению, этот товар закончился. Выберите другой или попросите оператора.',
    'Lo siento, ese producto está agotado. Elija otro, o pida hablar con un agente.',
  ],
  ordered: ['Thank you. Your order is placed.', 'Vielen Dank. Ihre Bestellung ist aufgegeben.', 'Спасибо. Ваш заказ оформлен.', 'Gracias. Su pedido está registrado.'],
  orderNumberIs: ['Your order number is', 'Ihre Bestellnummer lautet', 'Номер заказа:', 'Su número de pedido es'],
  totalIs: ['The total is', 'Der Gesamtbetrag ist', 'Сумма заказа:', 'El total es'],
  orderFailed: [
    'I could not confirm your order. An agent will help you.',
    'Ich konnte Ihre Bestellung nicht bestätigen. Ein Mitarbeiter hilft Ihnen weiter.',
    'Не удалось подтвердить заказ. Вам поможет оператор.',
    'No pude confirmar su pedido. Un agente le atenderá.',
  ],
} satisfies Record<string, Translations>;

/** The example products of the order template. Each has its name, followed by other words that callers use for it. */
export const TEMPLATE_PRODUCTS: Record<TemplateLanguage, [string, ...string[]][]> = {
  en: [['still water', 'still', 'plain water'], ['sparkling water', 'sparkling', 'fizzy water', 'soda water'], ['apple juice', 'juice']],
  de: [['stilles Wasser', 'still'], ['Sprudelwasser', 'Sprudel', 'Mineralwasser'], ['Apfelsaft', 'Saft']],
  ru: [['питьевая вода', 'простая вода'], ['газировка', 'газированная вода', 'минералка'], ['яблочный сок', 'сок']],
  es: [['agua sin gas', 'sin gas', 'agua natural'], ['agua con gas', 'con gas', 'soda'], ['jugo de manzana', 'jugo', 'zumo de manzana', 'zumo']],
};
