// The texts of the monitoring bar. They are separate from the Supervisor page's texts, because every page loads them.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  monitoring: ['Call monitoring', 'Mithören', 'Прослушивание звонка'],
  following: ['Following', 'Sie begleiten', 'Сопровождение'],
  mode: ['Mode', 'Modus', 'Режим'],
  takeOver: ['Take over', 'Übernehmen', 'Перехватить'],
  takeOverWarning: ['The agent will be disconnected, and you will continue the call.', 'Der Agent wird getrennt, und Sie führen das Gespräch weiter.', 'Оператор будет отключён, и разговор продолжите вы.'],
  stop: ['Stop monitoring', 'Mithören beenden', 'Завершить прослушивание'],
  mute: ['Mute', 'Stummschalten', 'Выключить микрофон'],
  waitingForCall: ['Waiting for the next call.', 'Warten auf den nächsten Anruf.', 'Ожидание следующего звонка.'],
  connecting: ['Connecting…', 'Verbinden …', 'Подключение…'],
  answerYourPhone: ['Answer your phone.', 'Nehmen Sie den Anruf an Ihrem Telefon an.', 'Ответьте на звонок на своём телефоне.'],
  noAudio: ['No audio while recording is paused or the call is being transferred.', 'Kein Ton, solange die Aufzeichnung pausiert oder der Anruf weitergeleitet wird.', 'Звука нет, пока запись приостановлена или звонок переводится.'],
  noPhone: ['You need a phone to monitor calls. Turn on the browser phone on the Desk page, or register a SIP phone.', 'Zum Mithören benötigen Sie ein Telefon. Schalten Sie das Browser-Telefon am Arbeitsplatz ein oder registrieren Sie ein SIP-Telefon.', 'Для прослушивания нужен телефон. Включите веб-телефон на рабочем месте или зарегистрируйте SIP-телефон.'],
});

export const modeLabels = defineMessages({
  MONITOR_MODE_LISTEN: ['Listen', 'Mithören', 'Слушать'],
  MONITOR_MODE_WHISPER: ['Whisper', 'Flüstern', 'Подсказывать'],
  MONITOR_MODE_BARGE: ['Barge', 'Aufschalten', 'Вмешаться'],
});

export const modeEffects = defineMessages({
  MONITOR_MODE_LISTEN: ['Nobody hears you.', 'Niemand hört Sie.', 'Вас никто не слышит.'],
  MONITOR_MODE_WHISPER: ['Only the agent hears you.', 'Nur der Agent hört Sie.', 'Вас слышит только оператор.'],
  MONITOR_MODE_BARGE: ['The agent and the customer hear you.', 'Agent und Kunde hören Sie.', 'Вас слышат оператор и клиент.'],
});
