// The texts of Quick find.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  quickFind: ['Quick find', 'Schnellsuche', 'Быстрый поиск'],
  placeholder: ['Quick find (Ctrl+K)', 'Schnellsuche (Strg+K)', 'Быстрый поиск (Ctrl+K)'],
  hint: [
    'Type the name of a page, queue, user or IVR flow, a phone number or a call ID.',
    'Geben Sie den Namen einer Seite, einer Warteschlange, eines Benutzers oder eines IVR-Ablaufs, eine Rufnummer oder eine Anruf-ID ein.',
    'Введите название страницы, очереди или сценария IVR, имя пользователя, номер телефона или ID звонка.',
  ],
  incomplete: ['Some results could not be loaded.', 'Einige Ergebnisse konnten nicht geladen werden.', 'Часть результатов не удалось загрузить.'],
  page: ['Page', 'Seite', 'Страница'],
  userSettings: ['User settings', 'Benutzereinstellungen', 'Настройки пользователя'],
  flow: ['IVR flow', 'IVR-Ablauf', 'Сценарий IVR'],
  number: ['Phone number', 'Rufnummer', 'Номер телефона'],
  call: ['Call', 'Anruf', 'Звонок'],
  activeCall: ['Active call', 'Laufender Anruf', 'Текущий звонок'],
});
