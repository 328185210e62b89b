// A test caller for development: a page with only a phone. Open the desk on a different origin, because a browser runs only one phone per
// origin.
import { render, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Keypad } from './agent/keypad.tsx';
import { phoneStateLabels, phoneTexts } from './agent/phone-messages.ts';
import { startSoftphone } from './agent/softphone.ts';
import { rpc } from './api/client.ts';
import { defineMessages, language } from './i18n.ts';
import type { Phone } from './phone/phone.js';
import { Button } from './ui/button.tsx';
import { Toasts } from './ui/errors.tsx';
import { TextField } from './ui/field.tsx';
import { useChanges } from './ui/hooks.ts';

const t = defineMessages({
  testCall: ['Test call', 'Testanruf', 'Тестовый звонок', 'Llamada de prueba'],
  phoneFailed: [
    'The browser phone failed to start. Reload the page.',
    'Das Browser-Telefon konnte nicht gestartet werden. Laden Sie die Seite neu.',
    'Не удалось запустить веб-телефон. Обновите страницу.',
    'No se pudo iniciar el teléfono web. Vuelva a cargar la página.',
  ],
});

/** The number that the README's first call dials. */
const DEMO_NUMBER = '5003';

function TestCaller({ phone }: { phone: Phone | undefined }): VNode {
  const [number, setNumber] = useState(DEMO_NUMBER);
  useChanges(phone);
  const dial = (event: Event): void => {
    event.preventDefault();
    phone?.dial(number.trim());
  };
  return (
    <main class="centred-page">
      <form class="login-card" onSubmit={dial}>
        <h1>{t.testCall}</h1>
        <TextField label={phoneTexts.number} type="tel" value={number} required onChange={setNumber} />
        <p role="status">{phone ? phoneStateLabels[phone.state] : t.phoneFailed}</p>
        {phone?.call
          ? <Button key="hang-up" icon="hangUp" variant="danger" onClick={() => phone.hangUp()}>{phoneTexts.hangUp}</Button>
          : <Button key="call" type="submit" icon="phone" variant="primary">{phoneTexts.call}</Button>}
        {phone?.call && <Keypad onKey={(key) => phone.sendDtmf(key)} />}
      </form>
    </main>
  );
}

async function startVisitorPhone(): Promise<Phone | undefined> {
  const { visitor } = await (await fetch('/settings')).json();
  return startSoftphone(await rpc('Desk/LogIn', visitor));
}

document.documentElement.lang = language;
const container = document.body.appendChild(document.createElement('div'));
void startVisitorPhone().catch(() => undefined).then((phone) => render(<><TestCaller phone={phone} /><Toasts /></>, container));
