// The texts of the reports on categories and unmatched speech.
import { defineMessages } from '../i18n.ts';

export const speech = defineMessages({
  allTranscribed: ['All transcribed calls', 'Alle transkribierten Anrufe', 'Все расшифрованные звонки', 'Todas las llamadas transcritas'],
  share: ['Share', 'Anteil', 'Доля', 'Proporción'],
  shareDefinition: [
    'The share of all transcribed calls. A call can be in several categories.',
    'Der Anteil an allen transkribierten Anrufen. Ein Anruf kann zu mehreren Kategorien gehören.',
    'Доля среди всех расшифрованных звонков. Звонок может входить в несколько категорий.',
    'La proporción de todas las llamadas transcritas. Una llamada puede estar en varias categorías.',
  ],
  talkShareDefinition: [
    'The agents’ share of all speech.',
    'Der Anteil der Agenten an der gesamten Sprechzeit.',
    'Доля операторов в общем времени речи.',
    'La parte de todo lo hablado que corresponde a los agentes.',
  ],
  silenceDefinition: [
    'The share of the conversation in which nobody spoke for at least three seconds. Hold time does not count.',
    'Der Anteil des Gesprächs, in dem mindestens drei Sekunden lang niemand sprach. Haltezeit zählt nicht.',
    'Доля разговора, когда все молчали не менее трёх секунд. Удержание не учитывается.',
    'La parte de la conversación en la que nadie habló durante al menos tres segundos. El tiempo en retención no cuenta.',
  ],
  interruptionsDefinition: [
    'How often, on average per call, this side began to speak while the other was speaking.',
    'Wie oft diese Seite im Schnitt je Anruf zu sprechen begann, während die andere sprach.',
    'Сколько раз в среднем за звонок эта сторона начинала говорить, пока говорила другая.',
    'Cuántas veces, en promedio por llamada, esta parte empezó a hablar mientras hablaba la otra.',
  ],
  noCategories: [
    'No call of this period is in a category. Administrators define categories under Configuration.',
    'Kein Anruf dieses Zeitraums gehört zu einer Kategorie. Administratoren legen Kategorien unter Konfiguration an.',
    'За этот период нет звонков с категориями. Администраторы задают категории в настройках.',
    'Ninguna llamada de este periodo está en una categoría. Los administradores definen las categorías en Configuración.',
  ],
  callerSaid: ['Caller said', 'Anrufer sagte', 'Абонент сказал', 'El llamante dijo'],
  declinedIntent: ['Declined offer', 'Abgelehnter Vorschlag', 'Отклонённое предложение', 'Oferta rechazada'],
  ivrStep: ['IVR step', 'IVR-Schritt', 'Шаг IVR', 'Paso del IVR'],
  lastCall: ['Latest call', 'Letzter Anruf', 'Последний звонок', 'Última llamada'],
  unmatchedHelp: [
    'This report lists what callers said to an IVR menu without matching an intent, or before they declined its offer. To add a sentence to an intent, open the flow and press “Not understood”.',
    'Dieser Bericht zeigt, was Anrufer in einem IVR-Menü sagten, wenn kein Intent passte oder sie den Vorschlag ablehnten. Unter „Nicht verstanden“ im Ablauf fügen Sie einen Satz einem Intent hinzu.',
    'В отчёте собраны фразы абонентов в меню IVR, для которых намерение не нашлось или было отклонено. Чтобы добавить фразу в намерение, откройте сценарий и нажмите «Не распознано».',
    'Este informe muestra lo que los llamantes dijeron a un menú IVR sin coincidir con una intención, o antes de rechazar su oferta. Para agregar una frase a una intención, abra el flujo y haga clic en «No entendido».',
  ],
  mostFrequentOnly: [
    (count: string) => `Only the ${count} most frequent are shown.`,
    (count: string) => `Nur die ${count} häufigsten werden angezeigt.`,
    (count: string) => `Показаны только ${count} самых частых.`,
    (count: string) => `Solo se muestran las ${count} más frecuentes.`,
  ],
});
