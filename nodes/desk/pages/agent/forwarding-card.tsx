// Shows and changes the forwarding of the agent's own calls to a mobile.
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import type { MobileForwarding, MobileWhen } from '../api/types.ts';
import { defineMessages, labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { errorMessage, withErrorToast } from '../ui/errors.tsx';
import { SelectField, TextField } from '../ui/field.tsx';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { dialString } from './dial-targets.ts';

const RING_SECONDS = [5, 10, 15, 20, 30];
/** The server refuses shorter numbers, such as emergency numbers. */
const DIGITS_MIN = 7;
/** Every agent's page asks the same node, so changes that were made elsewhere are looked for rarely. */
const REFRESH_MS = 120_000;

const t = defineMessages({
  title: ['Call forwarding', 'Rufumleitung', 'Переадресация', 'Desvío de llamadas'],
  off: ['Off', 'Aus', 'Выключена', 'Desactivado'],
  setUp: ['Forward to mobile', 'Aufs Handy umleiten', 'На мобильный', 'Desviar al móvil'],
  change: ['Change', 'Ändern', 'Изменить', 'Cambiar'],
  turnOff: ['Turn off', 'Ausschalten', 'Выключить', 'Desactivar'],
  number: ['Mobile number', 'Handynummer', 'Номер мобильного', 'Número de móvil'],
  when: ['Forward', 'Umleiten', 'Переадресовывать', 'Desviar'],
  ringTime: ['Ring my phone first for', 'Mein Telefon klingelt zuerst', 'Сначала звонить мне', 'Llamar antes a mi teléfono durante'],
  seconds: [
    (count: number) => `${count} seconds`,
    (count: number) => `${count} Sekunden`,
    (count: number) => `${count} с`,
    (count: number) => `${count} ${count === 1 ? 'segundo' : 'segundos'}`,
  ],
  scope: [
    'This applies to calls to your own number, from colleagues and transferred to you. Calls from queues are never forwarded.',
    'Das gilt für Anrufe an Ihre eigene Nummer, von Kollegen und für Weiterleitungen an Sie. Anrufe aus Warteschlangen werden nie umgeleitet.',
    'Это относится к звонкам на ваш номер, от коллег и переведённым на вас. Звонки из очередей не переадресуются.',
    'Se aplica a las llamadas a su propio número, a las de sus compañeros y a las que le transfieran. Las llamadas de las colas nunca se desvían.',
  ],
  incomplete: [
    'Enter a complete phone number. Calls cannot be forwarded to extensions, short numbers or emergency numbers.',
    'Geben Sie eine vollständige Rufnummer ein. Zu Durchwahlen, Kurzwahlen und Notrufnummern kann nicht umgeleitet werden.',
    'Введите полный номер телефона. Переадресация на внутренние, короткие и экстренные номера невозможна.',
    'Escriba un número de teléfono completo. No se pueden desviar llamadas a extensiones, números cortos ni números de emergencia.',
  ],
  notAllowed: [
    'You may not forward calls to this number. Premium-rate numbers are never allowed. For any other number, ask your administrator for the permission to dial it.',
    'Sie dürfen nicht zu dieser Nummer umleiten. Mehrwertnummern sind nie erlaubt. Bitten Sie für andere Nummern Ihren Administrator um die Wahlberechtigung.',
    'Переадресация на этот номер не разрешена. Платные номера запрещены всегда. Для других номеров попросите у администратора право звонить на них.',
    'No puede desviar llamadas a este número. Los números de tarifa especial nunca se permiten. Para cualquier otro, pida a su administrador permiso para marcarlo.',
  ],
  noLongerAllowed: [
    'No calls are forwarded, because you may no longer dial this number.',
    'Es wird nichts umgeleitet, weil Sie diese Nummer nicht mehr wählen dürfen.',
    'Звонки не переадресуются, потому что вам больше нельзя звонить на этот номер.',
    'No se desvía ninguna llamada porque ya no tiene permiso para marcar este número.',
  ],
});

const whenLabels = defineMessages({
  MOBILE_WHEN_ALWAYS: ['Always', 'Immer', 'Всегда', 'Siempre'],
  MOBILE_WHEN_UNANSWERED: [
    'If I do not answer, am busy or offline',
    'Wenn ich nicht annehme, besetzt oder offline bin',
    'Если я не отвечаю, занят или не в сети',
    'Si no contesto, estoy en otra llamada o sin conexión',
  ],
  MOBILE_WHEN_UNREACHABLE: ['Only while I am offline', 'Nur wenn ich offline bin', 'Только когда я не в сети', 'Solo cuando estoy sin conexión'],
});

/** The card is missing for an agent who may dial no external number, and until the cluster supports forwarding. */
export default function ForwardingCard(): VNode | null {
  const { name } = useApp().session;
  const query = useQuery(() => rpc('Agents/GetMobileForwarding', { name }), [name]);
  const { data: forwarding, reload } = query;
  useRefresh(query, REFRESH_MS);
  useEffect(() => {
    addEventListener('focus', reload);
    return () => removeEventListener('focus', reload);
  }, [reload]);
  const [isEditing, setEditing] = useState(false);
  if (!forwarding || !(forwarding.number || forwarding.is_permitted)) return null;

  const { number, when, is_permitted: isPermitted } = forwarding;
  const turnOff = (): unknown => withErrorToast(() => rpc('Agents/SetMobileForwarding', { name })).then(reload);
  return (
    <section class="card agent-phone" aria-label={t.title}>
      <p class="agent-phone-state"><b>{t.title}</b>{!number && <span>{t.off}</span>}</p>
      {number && <p class={isPermitted ? 'info-box' : 'warning-box'}><span><b>{number}</b><br />{isPermitted ? labelOf(whenLabels, when) : t.noLongerAllowed}</span></p>}
      {number
        ? <div class="buttons"><Button onClick={() => setEditing(true)}>{t.change}</Button><Button onClick={turnOff}>{t.turnOff}</Button></div>
        : <Button onClick={() => setEditing(true)}>{t.setUp}</Button>}
      {isEditing && <ForwardingDialog forwarding={forwarding} onClose={() => { setEditing(false); reload(); }} />}
    </section>
  );
}

function ForwardingDialog({ forwarding, onClose }: { forwarding: MobileForwarding, onClose: () => void }): VNode {
  const [number, setNumber] = useState(forwarding.number);
  const [when, setWhen] = useState(forwarding.when);
  const [seconds, setSeconds] = useState(forwarding.after_seconds);
  const [error, setError] = useState('');
  const ringTimes = [...new Set([...RING_SECONDS, forwarding.after_seconds])].sort((left, right) => left - right);

  async function save(): Promise<void> {
    if (number.replace(/\D/g, '').length < DIGITS_MIN) return setError(t.incomplete);
    try {
      await rpc('Agents/SetMobileForwarding', { name: forwarding.name, number: dialString(number), when, after_seconds: seconds });
      onClose();
    } catch (failure) {
      setError(failure instanceof ApiError && failure.code === 'InvalidArgument' ? t.notAllowed : errorMessage(failure));
    }
  }

  return (
    <FormDialog title={t.title} action={common.save} error={error} onSubmit={save} onClose={onClose}>
      <p>{t.scope}</p>
      <TextField label={t.number} type="tel" required maxLength={32} value={number} onChange={setNumber} />
      <SelectField label={t.when} options={Object.entries(whenLabels)} value={when} onChange={(value) => setWhen(value as MobileWhen)} />
      {when === 'MOBILE_WHEN_UNANSWERED' && (
        <SelectField label={t.ringTime} options={ringTimes.map((count) => [String(count), t.seconds(count)])} value={String(seconds)}
          onChange={(value) => setSeconds(Number(value))} />
      )}
    </FormDialog>
  );
}
