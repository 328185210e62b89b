import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { t } from './messages.ts';
import { loadAudio } from './prompt-audio.ts';
import type { PromptContent } from './prompt-content.ts';

/** A play button and the audio player that it reveals. `name` identifies the audio for screen readers. */
export function PlayButton({ name, content, language }: { name: string, content: PromptContent, language: string }): VNode {
  const source = `${language} ${content.sound ?? content.text}`;
  const [clip, setClip] = useState<{ source: string, url: string }>();
  useEffect(() => () => clip && URL.revokeObjectURL(clip.url), [clip]);
  const play = (): Promise<void> => withErrorToast(async () => setClip({ source, url: URL.createObjectURL(await loadAudio(content, language)) }));
  return (
    <>
      <Button icon="play" label={`${t.play}: ${name}`} disabled={!(content.sound ?? content.text.trim())} onClick={play}>{t.play}</Button>
      {clip?.source === source && <audio class="prompts-audio" controls autoplay src={clip.url} onError={() => showError(t.playAfterSaving)} />}
    </>
  );
}
