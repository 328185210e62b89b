// The texts of Quick find.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  quickFind: ['Quick find', 'Schnellsuche', 'Быстрый поиск', 'Búsqueda rápida'],
  placeholder: ['Quick find (Ctrl+K)', 'Schnellsuche (Strg+K)', 'Быстрый поиск (Ctrl+K)', 'Búsqueda rápida (Ctrl+K)'],
  hint: [
    'Type the name of a page, queue, user or IVR flow, a phone number or a call ID.',
    'Geben Sie den Namen einer Seite, einer Warteschlange, eines Benutzers oder eines IVR-Ablaufs, eine Rufnummer oder eine Anruf-ID ein.',
    'Введите название страницы, очереди или сценария IVR, имя пользователя, номер телефона или ID звонка.',
    'Escriba el nombre de una página, cola, usuario o flujo IVR, un número de teléfono o un ID de llamada.',
  ],
  incomplete: [
    'Some results could not be loaded.',
    'Einige Ergebnisse konnten nicht geladen werden.',
    'Часть результатов не удалось загрузить.',
    'No se pudieron cargar algunos resultados.',
  ],
  page: ['Page', 'Seite', 'Страница', 'Página'],
  userSettings: ['User settings', 'Benutzereinstellungen', 'Настройки пользователя', 'Ajustes del usuario'],
  flow: ['IVR flow', 'IVR-Ablauf', 'Сценарий IVR', 'Flujo IVR'],
  number: ['Phone number', 'Rufnummer', 'Номер телефона', 'Número de teléfono'],
  call: ['Call', 'Anruf', 'Звонок', 'Llamada'],
  activeCall: ['Active call', 'Laufender Anruf', 'Текущий звонок', 'Llamada activa'],
});
