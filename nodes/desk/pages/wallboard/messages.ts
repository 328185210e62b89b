import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  fullScreen: ['Full screen', 'Vollbild', 'На весь экран'],
  thresholds: ['Thresholds', 'Schwellenwerte', 'Пороги'],
  onlyQueues: ['Queues to show (comma-separated; empty for all)', 'Angezeigte Warteschlangen (durch Kommas getrennt; leer für alle)', 'Показывать очереди (через запятую; пусто — все)'],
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
