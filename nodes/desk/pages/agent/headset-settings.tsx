// The part of the audio settings that pairs a headset's buttons.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { defineMessages } from '../i18n.ts';
import type { Headset } from '../phone/headset.ts';
import { Button } from '../ui/button.tsx';
import { useChanges } from '../ui/hooks.ts';

const t = defineMessages({
  headsetButtons: ['Headset buttons', 'Headset-Tasten', 'Кнопки гарнитуры', 'Botones de los auriculares'],
  pair: ['Pair headset', 'Headset koppeln', 'Привязать гарнитуру', 'Vincular auriculares'],
  unpair: ['Unpair headset', 'Headset entkoppeln', 'Отвязать гарнитуру', 'Desvincular auriculares'],
  connected: ['connected', 'verbunden', 'подключена', 'conectados'],
  notConnected: ['not connected', 'nicht verbunden', 'не подключена', 'no conectados'],
  help: [
    'Pair a USB headset to answer, mute and hang up with its buttons.',
    'Koppeln Sie ein USB-Headset, um mit seinen Tasten anzunehmen, stummzuschalten und aufzulegen.',
    'Привяжите USB-гарнитуру, чтобы её кнопками отвечать, выключать микрофон и завершать звонки.',
    'Vincule unos auriculares USB para contestar, silenciar y colgar con sus botones.',
  ],
  unsupported: [
    'This browser cannot pair a headset. Use Chrome or Edge.',
    'Dieser Browser kann kein Headset koppeln. Verwenden Sie Chrome oder Edge.',
    'В этом браузере нельзя привязать гарнитуру. Используйте Chrome или Edge.',
    'Este navegador no puede vincular auriculares. Use Chrome o Edge.',
  ],
  unsuitable: [
    'This device has no standard call buttons. Choose another one.',
    'Dieses Gerät hat keine Standard-Anruftasten. Wählen Sie ein anderes.',
    'У этого устройства нет стандартных кнопок вызова. Выберите другое.',
    'Este dispositivo no tiene botones de llamada estándar. Elija otro.',
  ],
  blocked: [
    'The browser blocks access to headsets on this page. Contact your administrator.',
    'Der Browser blockiert auf dieser Seite den Zugriff auf Headsets. Wenden Sie sich an Ihren Administrator.',
    'Браузер блокирует доступ к гарнитурам на этой странице. Обратитесь к администратору.',
    'El navegador bloquea el acceso a los auriculares en esta página. Consulte a su administrador.',
  ],
});

export function HeadsetSettings({ headset }: { headset: Headset }): VNode {
  useChanges(headset);
  const [error, setError] = useState('');
  const { pairing, isConnected, isSupported } = headset;

  async function pair(): Promise<void> {
    const result = await headset.pair().catch(() => 'blocked' as const);
    setError(result === 'blocked' || result === 'unsuitable' ? t[result] : '');
  }

  return (
    <section class="stack" aria-label={t.headsetButtons}>
      <h3>{t.headsetButtons}</h3>
      <p class="muted" role="status">{!isSupported ? t.unsupported : pairing ? `${pairing.productName}: ${isConnected ? t.connected : t.notConnected}` : t.help}</p>
      {error && <p class="error-box" role="alert">{error}</p>}
      {isSupported && (
        <div class="buttons">
          <Button icon="headset" onClick={pair}>{t.pair}</Button>
          {pairing && <Button onClick={() => headset.unpair()}>{t.unpair}</Button>}
        </div>
      )}
    </section>
  );
}
