// The texts of the monitoring bar. They are separate from the Supervisor page's texts, because every page loads them.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  monitoring: ['Call monitoring', 'Mithören', 'Прослушивание звонка', 'Monitoreo de llamadas'],
  following: ['Following', 'Sie begleiten', 'Сопровождение', 'Siguiendo a'],
  mode: ['Mode', 'Modus', 'Режим', 'Modo'],
  takeOver: ['Take over', 'Übernehmen', 'Перехватить', 'Asumir'],
  takeOverWarning: [
    'The agent will be disconnected, and you will continue the call.',
    'Der Agent wird getrennt, und Sie führen das Gespräch weiter.',
    'Оператор будет отключён, и разговор продолжите вы.',
    'Se desconectará al agente y usted continuará la llamada.',
  ],
  stop: ['Stop monitoring', 'Mithören beenden', 'Завершить прослушивание', 'Finalizar monitoreo'],
  mute: ['Mute', 'Stummschalten', 'Выключить микрофон', 'Silenciar'],
  waitingForCall: ['Waiting for the next call.', 'Warten auf den nächsten Anruf.', 'Ожидание следующего звонка.', 'Esperando la siguiente llamada.'],
  connecting: ['Connecting…', 'Verbinden …', 'Подключение…', 'Conectando…'],
  answerYourPhone: ['Answer your phone.', 'Nehmen Sie den Anruf an Ihrem Telefon an.', 'Ответьте на звонок на своём телефоне.', 'Conteste su teléfono.'],
  noAudio: [
    'No audio while recording is paused or the call is being transferred.',
    'Kein Ton, solange die Aufzeichnung pausiert oder der Anruf weitergeleitet wird.',
    'Звука нет, пока запись приостановлена или звонок переводится.',
    'No hay audio mientras la grabación está en pausa o se transfiere la llamada.',
  ],
  noPhone: [
    'You need a phone to monitor calls. Turn on the browser phone on the Desk page, or register a SIP phone.',
    'Zum Mithören benötigen Sie ein Telefon. Schalten Sie das Browser-Telefon am Arbeitsplatz ein oder registrieren Sie ein SIP-Telefon.',
    'Для прослушивания нужен телефон. Включите веб-телефон на рабочем месте или зарегистрируйте SIP-телефон.',
    'Necesita un teléfono para monitorear llamadas. Active el teléfono web en la página Puesto, o registre un teléfono SIP.',
  ],
});

export const modeLabels = defineMessages({
  MONITOR_MODE_LISTEN: ['Listen', 'Mithören', 'Слушать', 'Escuchar'],
  MONITOR_MODE_WHISPER: ['Whisper', 'Flüstern', 'Подсказывать', 'Susurrar'],
  MONITOR_MODE_BARGE: ['Barge', 'Aufschalten', 'Вмешаться', 'Intervenir'],
});

export const modeEffects = defineMessages({
  MONITOR_MODE_LISTEN: ['Nobody hears you.', 'Niemand hört Sie.', 'Вас никто не слышит.', 'Nadie le oye.'],
  MONITOR_MODE_WHISPER: ['Only the agent hears you.', 'Nur der Agent hört Sie.', 'Вас слышит только оператор.', 'Solo le oye el agente.'],
  MONITOR_MODE_BARGE: ['The agent and the customer hear you.', 'Agent und Kunde hören Sie.', 'Вас слышат оператор и клиент.', 'Le oyen el agente y el cliente.'],
});
