import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  fullScreen: ['Full screen', 'Vollbild', 'На весь экран', 'Pantalla completa'],
  settings: ['Settings', 'Einstellungen', 'Настройки', 'Ajustes'],
  settingsTitle: ['Wallboard settings', 'Wallboard-Einstellungen', 'Настройки табло', 'Ajustes del panel mural'],
  onlyQueues: ['Queues to show', 'Angezeigte Warteschlangen', 'Показывать очереди', 'Colas que se muestran'],
  allQueues: [
    'If none is selected, all queues are shown.',
    'Ohne Auswahl werden alle Warteschlangen angezeigt.',
    'Если ничего не выбрано, показываются все очереди.',
    'Si no selecciona ninguna, se muestran todas las colas.',
  ],
  ownThresholds: [
    'Use separate thresholds for this wallboard',
    'Andere Schwellen als die Alarme der Warteschlangen verwenden',
    'Использовать свои пороги вместо оповещений очередей',
    'Usar umbrales propios para este panel mural',
  ],
  noQueues: ['There are no queues to show.', 'Es gibt keine Warteschlangen zum Anzeigen.', 'Нет очередей для показа.', 'No hay colas que mostrar.'],
  links: ['Wallboard links', 'Wallboard-Links', 'Ссылки на табло', 'Enlaces del panel mural'],
  aboutLinks: [
    'Anyone with a link can view this wallboard without logging in, until you revoke the link.',
    'Mit einem Link lässt sich dieses Wallboard ohne Anmeldung anzeigen, bis Sie den Link widerrufen.',
    'По ссылке это табло можно смотреть без входа в систему, пока вы её не отзовёте.',
    'Cualquiera que tenga un enlace puede ver este panel mural sin iniciar sesión, hasta que usted lo revoque.',
  ],
  link: ['Link', 'Link', 'Ссылка', 'Enlace'],
  newLinkName: ['Name of the new link', 'Name des neuen Links', 'Название новой ссылки', 'Nombre del nuevo enlace'],
  createLink: ['Create link', 'Link erstellen', 'Создать ссылку', 'Crear enlace'],
  copy: ['Copy', 'Kopieren', 'Копировать', 'Copiar'],
  copied: ['Copied', 'Kopiert', 'Скопировано', 'Copiado'],
  revoke: ['Revoke', 'Widerrufen', 'Отозвать', 'Revocar'],
});
