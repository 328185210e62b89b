// Selects microphones and speakers, saves the selection, and falls back to another device when one is unplugged.

/** @import { DeviceSelection } from './types.d.ts' */

const STORAGE_KEY = 'cordboard-devices';

export class Devices {
  /** @type {DeviceSelection} */
  selection = { microphone: '', speaker: '', ringer: '', ...JSON.parse(localStorage.getItem(STORAGE_KEY) ?? '{}') };
  /** @type {MediaStreamTrack | null} */
  #track = null;
  /** @type {Promise<MediaStreamTrack | null> | undefined} */
  #opening;
  /** The active audio players and the output of each. @type {Map<HTMLAudioElement, 'speaker' | 'ringer'>} */
  #players = new Map();

  /** @param {() => void} onMicrophoneChange called when the microphone changes */
  constructor(onMicrophoneChange) {
    this.onMicrophoneChange = onMicrophoneChange;
    navigator.mediaDevices.addEventListener('devicechange', () => this.#reapplySelection());
  }

  /** Returns all devices and the current selection. Browsers reveal device names only while the microphone is in use. */
  async list() {
    await this.microphone();
    const devices = await navigator.mediaDevices.enumerateDevices();
    /** @param {string} kind */
    const ofKind = (kind) => devices.filter((device) => device.kind === kind).map(({ deviceId, label }) => ({ id: deviceId, label }));
    return { microphones: ofKind('audioinput'), speakers: ofKind('audiooutput'), ...this.selection };
  }

  /** @param {Partial<DeviceSelection>} selection */
  select(selection) {
    Object.assign(this.selection, selection);
    localStorage.setItem(STORAGE_KEY, JSON.stringify(this.selection));
    this.#reapplySelection();
  }

  /** Opens the selected microphone, or else any microphone. Resolves to null if none is available. */
  microphone() {
    return this.#opening ??= this.#open().finally(() => { this.#opening = undefined; });
  }

  async #open() {
    if (this.#track?.readyState === 'live') return this.#track;
    const open = (/** @type {MediaTrackConstraints} */ audio) => navigator.mediaDevices.getUserMedia({ audio }).catch(() => null);
    // Require the exact device, because a browser may override a mere preference.
    const exact = this.selection.microphone;
    const stream = (exact && await open({ deviceId: { exact } })) || await open({});
    const track = this.#track = stream?.getAudioTracks()[0] ?? null;
    if (track) track.onended = () => this.#reapplySelection();
    // After a page load without a user gesture, browsers allow playback only once the microphone is open.
    for (const player of this.#players.keys()) if (player.paused) player.play().catch(() => {});
    return track;
  }

  close() {
    this.#track?.stop();
    this.#track = null;
  }

  /** Plays a stream until the returned function is called. @param {MediaStream} stream @param {'speaker' | 'ringer'} output */
  play(stream, output) {
    const player = new Audio();
    player.srcObject = stream;
    this.#players.set(player, output);
    void this.#route(player, output).then(() => player.play()).catch(() => {});
    return () => {
      player.srcObject = null;
      this.#players.delete(player);
    };
  }

  /** Reports the microphone level, from 0 to 1, until the returned function is called. @param {(level: number) => void} onLevel */
  async monitorLevel(onLevel) {
    const track = await this.microphone();
    if (!track) return () => {};
    const context = new AudioContext();
    const analyser = context.createAnalyser();
    // Use a clone, because the call's track is stopped when the call ends.
    const copy = track.clone();
    context.createMediaStreamSource(new MediaStream([copy])).connect(analyser);
    const samples = new Float32Array(analyser.fftSize);
    const timer = setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      onLevel(Math.max(...samples));
    }, 100);
    return () => {
      clearInterval(timer);
      copy.stop();
      void context.close();
    };
  }

  #reapplySelection() {
    for (const [player, output] of this.#players) void this.#route(player, output).catch(() => {});
    if (!this.#track) return;
    this.close();
    this.onMicrophoneChange();
  }

  /**
   * Routes a player to the selected output device, or else to the browser's default.
   * @param {HTMLAudioElement} player
   * @param {'speaker' | 'ringer'} output
   */
  async #route(player, output) {
    if ('setSinkId' in player) await player.setSinkId(this.selection[output]).catch(() => player.setSinkId(''));
  }
}
