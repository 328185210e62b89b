// Plays a voicemail that is stored in the cluster.
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { rpcStream } from '../api/client.ts';
import type { VoicemailInfo } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';

const t = defineMessages({ play: ['Play', 'Abspielen', 'Прослушать', 'Reproducir'] });

export function VoicemailPlayer({ voicemail }: { voicemail: Pick<VoicemailInfo, 'id' | 'caller'> }): VNode {
  return <WavPlayer name={voicemail.caller} load={async () => (await rpcStream('Messages/ListenTo', { message: voicemail.id })).map(({ data }) => data)} />;
}

/** A play button, and the audio player that it reveals. `load` returns the file's parts in base64, and runs only when the button is pressed. */
export function WavPlayer({ name, load }: { name: string, load: () => Promise<string[]> }): VNode {
  const [url, setUrl] = useState('');
  const player = useRef<HTMLAudioElement>(null);
  useLayoutEffect(() => void player.current?.play().catch(() => undefined), [url]);
  useEffect(() => () => URL.revokeObjectURL(url), [url]);

  async function play(): Promise<void> {
    const bytes = (await load()).map((chunk) => Uint8Array.from(atob(chunk), (character) => character.charCodeAt(0)));
    setUrl(URL.createObjectURL(new Blob(bytes, { type: 'audio/wav' })));
  }

  const label = `${t.play}: ${name}`;
  return (
    <>
      <Button icon="speaker" label={label} onClick={() => withErrorToast(play)}>{t.play}</Button>
      {url && <audio ref={player} class="agent-voicemail-player" src={url} controls aria-label={label} />}
    </>
  );
}
