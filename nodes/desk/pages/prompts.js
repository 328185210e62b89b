// Plays a prompt's audio in each of its languages, and uploads recordings for it.
import { rpc } from './api.js';
import { showForm, withErrorToast } from './dialogs.js';
import { button, el, setChildren, setText } from './dom.js';
import { audioPlayer } from './audio-player.js';
import { languages, withAudio } from './prompt-yaml.js';
import { w } from './i18n.js';

/** The polling interval while audio is being generated. */
const POLL_MS = 2000;
/** The files that the file picker offers. Browsers do not know that Asterisk's formats are audio. */
const AUDIO_FILE_TYPES = 'audio/*,.wav,.mp3,.flac,.ogg,.opus,.m4a,.webm,.gsm,.ulaw,.alaw,.g722,.sln,.sln16,.sln32,.sln48';

/** Lists a prompt's audio by language, and polls for pending audio while the list is on the page. @param {string} name */
export function promptAudio(name) {
  const node = el('ul', { className: 'inbox' });
  const row = (/** @type {import('../types').PromptRow} */ { language, sound, is_made, fault }) => {
    const title = `${name} ${language}`.trim();
    return el('li', {}, el('span', { className: 'name' }, title), ...is_made ? audioPlayer(title, 'Sounds/Fetch', { sound }) : [fault || w.beingMade]);
  };
  async function load() {
    const response = await rpc('Sounds/ListPrompts').catch(() => undefined);
    const rows = /** @type {import('../types').PromptRow[]} */ (response?.prompts ?? []).filter((one) => one.name === name);
    setChildren(node, ...rows.map(row));
    if (node.isConnected && rows.some((one) => !one.is_made && !one.fault)) setTimeout(load, POLL_MS);
  }
  load();
  return node;
}

/**
 * Creates a button that uploads an audio file and references it in the document in the editor. Callers hear it once the document is saved.
 * @param {HTMLTextAreaElement} editor
 * @param {() => unknown} changed
 */
export function recording(editor, changed) {
  const file = el('input', { type: 'file', accept: AUDIO_FILE_TYPES, hidden: true });
  const press = button(w.useRecording, () => file.click(), { icon: 'sound' });
  file.addEventListener('change', async () => {
    const [chosen] = file.files ?? [];
    file.value = '';
    const options = languages(editor.value).map((language) => /** @type {[string, string]} */ ([language, language]));
    const values = options.length ? await showForm(w.useRecording, w.useIt, [{ name: 'language', label: w.language, type: 'select', options }]) : {};
    if (!chosen || !values) return;
    // The user may open another document during the upload.
    const before = editor.value;
    press.disabled = editor.readOnly = true;
    setText(press.lastElementChild ?? press, w.beingSent);
    const extension = encodeURIComponent(chosen.name.split('.').pop() ?? '');
    /** @type {import('../types').SoundKept | undefined} */
    const uploaded = await withErrorToast(() => rpc(`Sounds/Keep?extension=${extension}`, chosen), chosen.name);
    press.disabled = editor.readOnly = false;
    setText(press.lastElementChild ?? press, w.useRecording);
    if (!uploaded || editor.value !== before) return;
    editor.value = withAudio(before, uploaded.sound, values['language']);
    changed();
  });
  return el('span', {}, press, file);
}
