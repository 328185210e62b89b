import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  fullScreen: ['Full screen', 'Vollbild', 'На весь экран'],
  settings: ['Settings', 'Einstellungen', 'Настройки'],
  settingsTitle: ['Wallboard settings', 'Wallboard-Einstellungen', 'Настройки табло'],
  onlyQueues: ['Queues to show', 'Angezeigte Warteschlangen', 'Показывать очереди'],
  allQueues: ['If none is selected, all queues are shown.', 'Ohne Auswahl werden alle Warteschlangen angezeigt.', 'Если ничего не выбрано, показываются все очереди.'],
  ownThresholds: ['Use separate thresholds for this wallboard', 'Andere Schwellen als die Alarme der Warteschlangen verwenden', 'Использовать свои пороги вместо оповещений очередей'],
  noQueues: ['There are no queues to show.', 'Es gibt keine Warteschlangen zum Anzeigen.', 'Нет очередей для показа.'],
  links: ['Wallboard links', 'Wallboard-Links', 'Ссылки на табло'],
  aboutLinks: ['Anyone with a link can view this wallboard without logging in, until you revoke the link.', 'Mit einem Link lässt sich dieses Wallboard ohne Anmeldung anzeigen, bis Sie den Link widerrufen.', 'По ссылке это табло можно смотреть без входа в систему, пока вы её не отзовёте.'],
  link: ['Link', 'Link', 'Ссылка'],
  newLinkName: ['Name of the new link', 'Name des neuen Links', 'Название новой ссылки'],
  createLink: ['Create link', 'Link erstellen', 'Создать ссылку'],
  copy: ['Copy', 'Kopieren', 'Копировать'],
  copied: ['Copied', 'Kopiert', 'Скопировано'],
  revoke: ['Revoke', 'Widerrufen', 'Отозвать'],
});
