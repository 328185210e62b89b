// Plays a voicemail that is stored in the cluster.
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { rpcStream } from '../api/client.ts';
import type { VoicemailInfo } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';

const t = defineMessages({ play: ['Play', 'Abspielen', 'Прослушать', 'Reproducir'] });

/** A play button, and the audio player that it reveals. The audio is downloaded only when the button is pressed. */
export function VoicemailPlayer({ voicemail }: { voicemail: Pick<VoicemailInfo, 'id' | 'caller'> }): VNode {
  const [url, setUrl] = useState('');
  const player = useRef<HTMLAudioElement>(null);
  useLayoutEffect(() => void player.current?.play().catch(() => undefined), [url]);
  useEffect(() => () => URL.revokeObjectURL(url), [url]);

  async function play(): Promise<void> {
    const chunks = await rpcStream('Messages/ListenTo', { message: voicemail.id });
    const bytes = chunks.map((chunk) => Uint8Array.from(atob(chunk.data), (character) => character.charCodeAt(0)));
    setUrl(URL.createObjectURL(new Blob(bytes, { type: 'audio/wav' })));
  }

  const label = `${t.play}: ${voicemail.caller}`;
  return (
    <>
      <Button icon="speaker" label={label} onClick={() => withErrorToast(play)}>{t.play}</Button>
      {url && <audio ref={player} class="agent-voicemail-player" src={url} controls aria-label={label} />}
    </>
  );
}
