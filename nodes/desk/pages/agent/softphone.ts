// Starts the browser phone if the user has one.
import type { Session } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { Headset, PAIRING_KEY } from '../phone/headset.ts';
import type { Hid } from '../phone/hid-reports.ts';
import { handleMediaKeys, type CallMediaSession } from '../phone/media-keys.ts';
import { Phone } from '../phone/phone.js';
import { showError } from '../ui/errors.tsx';

const t = defineMessages({
  needsHttps: [
    'The browser phone requires HTTPS. Open this page over HTTPS or use an external phone.',
    'Das Browser-Telefon benötigt HTTPS. Öffnen Sie die Seite über HTTPS oder verwenden Sie ein externes Telefon.',
    'Для веб-телефона нужен HTTPS. Откройте страницу по HTTPS или используйте внешний телефон.',
    'El teléfono web requiere HTTPS. Abra esta página con HTTPS o use un teléfono externo.',
  ],
  noAudio: [
    'The call ended because there was no audio connection.',
    'Der Anruf wurde beendet, weil keine Audioverbindung bestand.',
    'Звонок завершён, так как не было аудиосоединения.',
    'La llamada finalizó porque no había conexión de audio.',
  ],
  busy: ['The line is busy.', 'Besetzt.', 'Занято.', 'La línea está ocupada.'],
  noAnswer: ['No answer.', 'Keine Antwort.', 'Нет ответа.', 'Sin respuesta.'],
  unknownNumber: ['This number does not exist.', 'Diese Rufnummer ist nicht vergeben.', 'Номер не существует.', 'Este número no existe.'],
  forbidden: [
    'You do not have permission to call this number.',
    'Sie sind nicht berechtigt, diese Nummer anzurufen.',
    'У вас нет прав для звонка на этот номер.',
    'No tiene permiso para llamar a este número.',
  ],
  declined: ['The call was declined.', 'Der Anruf wurde abgelehnt.', 'Вызов отклонён.', 'La llamada fue rechazada.'],
  callerIdBlocked: [
    'The call was blocked as unwanted. Your caller ID may be on a spam list.',
    'Der Anruf wurde als unerwünscht gesperrt. Ihre Rufnummer steht vielleicht auf einer Spam-Liste.',
    'Вызов заблокирован как нежелательный. Возможно, ваш номер попал в спам-список.',
    'La llamada se bloqueó como no deseada. Puede que su ID de llamante esté en una lista de spam.',
  ],
  carrierRefused: [
    'The carrier did not accept the call.',
    'Der Netzbetreiber hat den Anruf nicht angenommen.',
    'Оператор связи не принял вызов.',
    'El proveedor de telefonía no aceptó la llamada.',
  ],
  callFailed: ['The call failed.', 'Der Anruf ist fehlgeschlagen.', 'Не удалось выполнить звонок.', 'La llamada falló.'],
});

/** The gateways' WebSocket URLs, which the desk server writes into the page. */
const GATEWAY_URLS = document.querySelector('meta[name="phones"]')?.getAttribute('content')?.split(' ').filter(Boolean) ?? [];

/** The reason shown for a failed call, by SIP status code (RFC 3261 section 21). */
const FAILURE_REASONS: Record<number, string> = {
  403: t.forbidden, 404: t.unknownNumber, 484: t.unknownNumber, 604: t.unknownNumber, 408: t.noAnswer, 480: t.noAnswer, 486: t.busy, 600: t.busy,
  603: t.declined, 607: t.callerIdBlocked, 608: t.callerIdBlocked, 502: t.carrierRefused,
};

/** Returns the storage key that records that an agent uses an external phone. */
const externalPhoneKey = (agent: string): string => `own-phone ${agent}`;

const headsets = new WeakMap<Phone, Headset>();

export function startSoftphone(session: Session): Phone | undefined {
  if (!session.phone || !GATEWAY_URLS.length) return undefined;
  if (!navigator.mediaDevices) {
    showError(t.needsHttps);
    return undefined;
  }
  const phone = new Phone({ ...session.phone, agent: session.name, urls: GATEWAY_URLS, isEmbedded: Boolean(session.embed_origin) });
  phone.addEventListener('mediafailed', () => showError(t.noAudio));
  phone.addEventListener('callfailed', (event) => {
    const { number, status } = (event as CustomEvent<{ number: string, status: number }>).detail;
    showError(`${number}: ${FAILURE_REASONS[status] ?? t.callFailed}`);
  });
  startHeadset(phone);
  startUnlessExternal(phone);
  // Stop the phone in the agent's other tabs too, because one of them would otherwise take it over.
  addEventListener('storage', ({ key, newValue }) => key === externalPhoneKey(session.name) && newValue && phone.stop());
  return phone;
}

export function headsetOf(phone: Phone): Headset | undefined {
  return headsets.get(phone);
}

/** Starts the browser phone, unless the agent has chosen an external phone in this browser. */
export function startUnlessExternal(phone: Phone): void {
  if (!localStorage.getItem(externalPhoneKey(phone.agent))) phone.start();
}

/** Turns off the browser phone in this browser. Calls ring on the phone that registered last, so an agent with an external phone needs this. */
export function switchToExternalPhone(phone: Phone): void {
  localStorage.setItem(externalPhoneKey(phone.agent), 'yes');
  void phone.stop();
}

/** Turns on the browser phone, or moves it to this tab together with its call. */
export function switchToBrowserPhone(phone: Phone): void {
  localStorage.removeItem(externalPhoneKey(phone.agent));
  phone.start({ take: true });
}

function startHeadset(phone: Phone): void {
  const { hid, mediaSession } = navigator as { hid?: Hid, mediaSession?: CallMediaSession };
  const headset = new Headset(phone, hid);
  headsets.set(phone, headset);
  if (mediaSession) handleMediaKeys(phone, headset, mediaSession);
  // The agent can pair a headset in a tab that does not have the phone.
  addEventListener('storage', ({ key }) => key === PAIRING_KEY && headset.reconnect());
  addEventListener('pagehide', () => headset.stopRinging());
}
