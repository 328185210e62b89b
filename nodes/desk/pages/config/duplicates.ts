// Asks before a duplicate is saved. The server accepts duplicates, because earlier releases did.
import type { ApplyReply } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { loadPage } from './documents.ts';
import { kindLabel } from './labels.ts';
import { asText, type ConfigDocument } from './values.ts';

const t = defineMessages({
  nameInUse: ['This name is already in use', 'Dieser Name ist bereits vergeben', 'Это имя уже занято', 'Este nombre ya está en uso'],
  namesake: [
    (entry: string) => `${entry} already exists. Your staff could confuse two entries with the same name.`,
    (entry: string) => `${entry} gibt es bereits. Ihr Personal könnte zwei Einträge mit demselben Namen verwechseln.`,
    (entry: string) => `${entry} уже существует. Сотрудники могут перепутать две записи с одинаковым именем.`,
    (entry: string) => `${entry} ya existe. Su personal podría confundir dos entradas con el mismo nombre.`,
  ],
  useAnyway: ['Use the name anyway', 'Namen trotzdem verwenden', 'Всё равно использовать', 'Usar el nombre de todos modos'],
  numberExists: ['You already have this phone number', 'Diese Rufnummer haben Sie bereits', 'Этот номер у вас уже есть', 'Ya tiene este número de teléfono'],
  sameNumber: [
    (number: string) => `This is the same phone number as ${number}. A second entry can take over its calls. To change where the calls go, edit ${number} instead.`,
    (number: string) => `Dies ist dieselbe Rufnummer wie ${number}. Ein zweiter Eintrag kann ihre Anrufe übernehmen. Um das Ziel der Anrufe zu ändern, bearbeiten Sie stattdessen ${number}.`,
    (number: string) => `Это тот же номер, что и ${number}. Вторая запись может перехватить его звонки. Чтобы изменить направление звонков, отредактируйте ${number}.`,
    (number: string) => `Es el mismo número de teléfono que ${number}. Una segunda entrada puede quedarse con sus llamadas. Para cambiar adónde van las llamadas, edite ${number}.`,
  ],
  addAnyway: ['Add anyway', 'Trotzdem hinzufügen', 'Всё равно добавить', 'Agregar de todos modos'],
});

/** The kinds whose display names may well repeat: people, and phone numbers, which lists show by their digits. */
const KINDS_WITH_NAMESAKES = ['Agent', 'Caller', 'Number'];

/** Resolves to whether a document may have its display name, and asks if another one of its kind has the same. */
export async function confirmTitle({ kind, name, title }: ConfigDocument): Promise<boolean> {
  const wanted = asText(title).trim();
  if (!wanted || KINDS_WITH_NAMESAKES.includes(kind)) return true;
  // A desk server of the previous release cannot search, which must not prevent saving.
  const page = await loadPage(kind, { search: wanted }).catch(() => undefined);
  const hasNamesake = page?.documents.some((other) => other.name !== name && (other.title ?? other.name).toLowerCase() === wanted.toLowerCase());
  return !hasNamesake || confirmAction({ title: t.nameInUse, text: t.namesake(`${kindLabel(kind)} “${wanted}”`), action: t.useAnyway });
}

/** Resolves to whether a new document may be saved, and asks if its dry run found the same phone number in another format. */
export async function confirmNumber({ warnings }: ApplyReply): Promise<boolean> {
  const existing = warnings.map(({ message }) => /is the same number as Number "?([^"\s]+)/.exec(message)?.[1]).find(Boolean);
  return !existing || confirmAction({ title: t.numberExists, text: t.sameNumber(existing), action: t.addAnyway, danger: true });
}
