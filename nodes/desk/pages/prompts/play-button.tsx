import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { t } from './messages.ts';
import { loadAudio } from './prompt-audio.ts';
import type { PromptContent } from './prompt-content.ts';

/**
 * A play button and the audio player that it reveals. `name` identifies the audio for screen readers. `storedSound` is the
 * server's audio of `content`. It may become known while the player is open, which must not close it.
 */
export function PlayButton({ name, content, language, storedSound }: { name: string, content: PromptContent, language: string, storedSound: string | undefined }): VNode {
  const source = `${language} ${content.sound ?? content.text}`;
  const [clip, setClip] = useState<{ source: string, url: string }>();
  useEffect(() => () => clip && URL.revokeObjectURL(clip.url), [clip]);
  const audio = storedSound === undefined ? content : { sound: storedSound };
  const play = (): Promise<void> => withErrorToast(async () => setClip({ source, url: URL.createObjectURL(await loadAudio(audio, language)) }));
  return (
    <>
      <Button icon="play" label={`${t.play}: ${name}`} disabled={!(content.sound ?? content.text.trim())} onClick={play}>{t.play}</Button>
      {clip?.source === source && <audio class="prompts-audio" controls autoplay src={clip.url} onError={() => showError(t.playAfterSaving)} />}
    </>
  );
}
