// The texts of the built-in prompts. A test compares them with the scripts of the built-in voice in gateway/speech/voices.
import type { ConfigDocument } from '../config/values.ts';

const TEXTS: Record<string, Record<string, string>> = {
  'welcome': { en: 'Welcome.', de: 'Herzlich willkommen.', fr: 'Bienvenue.', ru: 'Добро пожаловать.' },
  'please-hold': {
    en: 'Please hold the line.',
    de: 'Bitte bleiben Sie am Apparat.',
    fr: "Veuillez patienter, s'il vous plaît.",
    ru: 'Пожалуйста, оставайтесь на линии.',
  },
  'one-moment': { en: 'One moment, please.', de: 'Einen Moment, bitte.', fr: "Un instant, s'il vous plaît.", ru: 'Одну минуту, пожалуйста.' },
  'transferring': { en: 'You are being transferred.', de: 'Sie werden verbunden.', fr: 'Nous transférons votre appel.', ru: 'Мы соединяем вас.' },
  'you-are-number': { en: 'You are number:', de: 'Sie sind Anrufer Nummer:', fr: "Dans la file d'attente, vous êtes le numéro :", ru: 'Ваш номер в очереди:' },
  'in-line': { en: 'in line.' },
  'your-position': {
    en: 'Your position in line is:',
    de: 'Ihr Platz in der Warteschlange ist:',
    fr: "Votre position dans la file d'attente est :",
    ru: 'Ваше место в очереди:',
  },
  'wait-minutes': {
    en: 'The waiting time is about:',
    de: 'Die Wartezeit beträgt etwa:',
    fr: "Le temps d'attente est d'environ :",
    ru: 'Время ожидания примерно:',
  },
  'your-wait': {
    en: 'Your waiting time in minutes is about:',
    de: 'Ihre Wartezeit in Minuten beträgt etwa:',
    fr: "Votre temps d'attente en minutes est d'environ :",
    ru: 'Время ожидания в минутах примерно:',
  },
  'all-busy': {
    en: 'All our agents are busy at the moment.',
    de: 'Zurzeit sind alle Mitarbeiter im Gespräch.',
    fr: 'Tous nos conseillers sont en ligne.',
    ru: 'Все операторы сейчас заняты.',
  },
  'sorry': {
    en: 'We are sorry that you have to wait.',
    de: 'Es tut uns leid, dass Sie warten müssen.',
    fr: 'Nous sommes désolés de vous faire attendre.',
    ru: 'Извините, что вам приходится ждать.',
  },
  'too-many': {
    en: 'We are sorry. Too many people are calling at the moment. Please try again later.',
    de: 'Leider rufen gerade zu viele Menschen an. Bitte versuchen Sie es später noch einmal.',
    fr: 'Nous sommes désolés. Trop de personnes appellent en ce moment. Veuillez rappeler plus tard.',
    ru: 'К сожалению, сейчас слишком много звонков. Пожалуйста, перезвоните позже.',
  },
  'closed': {
    en: 'We are closed at the moment. Please call again during our opening hours.',
    de: 'Sie rufen außerhalb unserer Öffnungszeiten an. Bitte versuchen Sie es später noch einmal.',
    fr: "Nos bureaux sont fermés. Veuillez rappeler pendant nos heures d'ouverture.",
    ru: 'Сейчас мы не работаем. Пожалуйста, позвоните в рабочее время.',
  },
  'callback-offer': {
    en: 'If you do not want to wait, we can call you back. Just press the key for a callback.',
    de: 'Wenn Sie nicht warten möchten, rufen wir Sie gern zurück. Drücken Sie dazu einfach die Taste für den Rückruf.',
    fr: 'Si vous ne souhaitez pas attendre, nous pouvons vous rappeler. Appuyez sur la touche de rappel.',
    ru: 'Если вы не хотите ждать, мы можем вам перезвонить. Для этого нажмите кнопку обратного звонка.',
  },
  'callback-taken': {
    en: 'Thank you. We will call you back.',
    de: 'Vielen Dank. Wir rufen Sie zurück.',
    fr: 'Merci. Nous allons vous rappeler.',
    ru: 'Спасибо. Мы вам перезвоним.',
  },
  'press-a-key': {
    en: 'Please press any key to take the call.',
    de: 'Bitte drücken Sie eine beliebige Taste, um den Anruf anzunehmen.',
    fr: "Appuyez sur une touche pour prendre l'appel.",
    ru: 'Нажмите любую кнопку, чтобы принять звонок.',
  },
  'duty-accept': {
    en: 'A caller is waiting. Press 1 to take the call.',
    de: 'Ein Anrufer wartet. Drücken Sie die 1, um den Anruf anzunehmen.',
    fr: "Un correspondant attend. Appuyez sur la touche 1 pour prendre l'appel.",
    ru: 'Вас ждёт клиент. Нажмите один, чтобы принять звонок.',
  },
  'leave-message': {
    en: 'Please leave a message after the tone. When you have finished, press the hash key.',
    de: 'Bitte hinterlassen Sie eine Nachricht nach dem Ton. Wenn Sie fertig sind, drücken Sie die Raute-Taste.',
    fr: 'Veuillez laisser un message après le bip. Pour terminer, appuyez sur la touche dièse.',
    ru: 'Пожалуйста, оставьте сообщение после сигнала. В конце нажмите решётку.',
  },
  'message-menu': {
    en: 'To send your message, press 1. To hear it, press 2. To record it again, press 3.',
    de: 'Um die Nachricht zu senden, drücken Sie die 1. Um sie anzuhören, die 2. Um sie neu aufzunehmen, die 3.',
    fr: "Pour envoyer le message, tapez 1. Pour l'écouter, tapez 2. Pour le réenregistrer, tapez 3.",
    ru: 'Чтобы отправить сообщение, нажмите один. Чтобы прослушать его, нажмите два. Чтобы записать его заново, нажмите три.',
  },
  'message-kept': {
    en: 'Thank you. Your message has been sent.',
    de: 'Vielen Dank. Ihre Nachricht wurde gesendet.',
    fr: 'Merci. Votre message est envoyé.',
    ru: 'Спасибо. Ваше сообщение отправлено.',
  },
  'message-deleted': { en: 'The message has been deleted.', de: 'Die Nachricht wurde gelöscht.', fr: 'Le message est effacé.', ru: 'Сообщение удалено.' },
  'no-messages': { en: 'There are no new messages.', de: 'Es gibt keine neuen Nachrichten.', fr: "Il n'y a pas de nouveau message.", ru: 'Новых сообщений нет.' },
  'new-messages': { en: 'New messages:', de: 'Neue Nachrichten:', fr: 'Nouveaux messages :', ru: 'Новые сообщения:' },
  'not-understood': {
    en: 'Sorry, I did not understand that.',
    de: 'Das habe ich leider nicht verstanden.',
    fr: "Désolé, je n'ai pas compris.",
    ru: 'Извините, я не понял.',
  },
  'goodbye': {
    en: 'Thank you for calling. Goodbye.',
    de: 'Vielen Dank für Ihren Anruf. Auf Wiederhören.',
    fr: 'Merci de votre appel. Au revoir.',
    ru: 'До свидания.',
  },
  'did-you-mean': {
    en: 'I want to be sure that I understood you. Did you mean:',
    de: 'Ich möchte sicher sein, dass ich Sie verstanden habe. Meinten Sie:',
    fr: "Je voudrais vérifier que j'ai bien compris. Vouliez-vous dire :",
    ru: 'Хочу убедиться, что я правильно вас понял. Вы имели в виду:',
  },
  'say-yes-or-no': {
    en: 'Please say yes or no.',
    de: 'Bitte sagen Sie ja oder nein.',
    fr: 'Veuillez répondre par oui ou par non.',
    ru: 'Пожалуйста, скажите да или нет.',
  },
  'confirm-keys': {
    en: 'You can press 1 for yes, or 2 for no.',
    de: 'Sie können für ja die 1 drücken, oder für nein die 2.',
    fr: 'Vous pouvez taper 1 pour oui, ou 2 pour non.',
    ru: 'Можно нажать один, если да, или два, если нет.',
  },
  'use-keypad': {
    en: 'Please use the keys on your phone.',
    de: 'Bitte benutzen Sie die Tasten Ihres Telefons.',
    fr: 'Veuillez utiliser les touches de votre téléphone.',
    ru: 'Пожалуйста, используйте клавиши телефона.',
  },
};

/** The built-in prompts by name, in the form of Prompt documents. */
export const BUILT_IN_PROMPTS: ReadonlyMap<string, ConfigDocument> = new Map(Object.entries(TEXTS).map(([name, text]) => [name, { kind: 'Prompt', name, text }]));
