// The chat widget, which a website adds with one script tag. docs/guides/channels/web-chat.md describes the tag's attributes and `window.CordboardChat`.
import type { ChatWidgetSettings } from '../api/types.ts';
import { ChatError, backOff, request } from './chat-api.ts';
import { createChatWindow, type ChatWindow } from './chat-window.ts';
import { element } from './elements.ts';
import { VisitorChat } from './visitor-chat.ts';
import { STYLES } from './widget-styles.ts';
import { chooseLanguage } from './widget-texts.ts';

/** A refused origin looks like a lost network, so a page stops asking after about two minutes. */
const SETTINGS_ATTEMPTS_MAX = 15;

async function loadSettings(url: string): Promise<ChatWidgetSettings> {
  for (let failures = 0; ; failures++) {
    try {
      return await request(url, 'settings');
    } catch (error) {
      if (!(error instanceof ChatError) || !error.isTemporary || failures === SETTINGS_ATTEMPTS_MAX) throw error;
      if (!failures) console.warn(`Chat: cannot load ${url}settings. Check that the Inbox exists, and that its origins include ${location.origin}.`);
      await backOff(failures, error);
    }
  }
}

/** Returns a shadow root with the styles. Unlike a style element, a constructed style sheet needs no Content Security Policy rule. */
function createShadowRoot(host: HTMLElement): ShadowRoot {
  const shadow = host.attachShadow({ mode: 'open' });
  try {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(STYLES);
    shadow.adoptedStyleSheets = [sheet];
  } catch {
    shadow.append(element('style', {}, STYLES));
  }
  return shadow;
}

function install({ src, dataset }: HTMLScriptElement): void {
  const url = new URL(`${dataset['tenant'] ?? 'main'}/${dataset['inbox'] ?? ''}/`, src).href;
  const tags = [dataset['language'], document.documentElement.lang, ...navigator.languages];
  const { language, texts } = chooseLanguage(tags);
  const host = document.createElement('cordboard-chat');
  const shadow = createShadowRoot(host);
  let settings: ChatWidgetSettings | undefined;
  let isSigned = false;
  let chat: VisitorChat | undefined;
  let view: ChatWindow | undefined;

  // The chat is created before the settings arrive, so that a logout clears the storage even if the desk is away.
  function identify(jwt?: string | null): void {
    if (!chat?.renew(jwt ?? '')) switchTo(jwt ?? '');
    chat?.forgetOtherUsers();
  }

  function switchTo(jwt: string): void {
    isSigned = !!jwt;
    chat?.stop();
    view?.root.remove();
    view = undefined;
    chat = new VisitorChat(url, tags.find(Boolean), jwt, { changed: (news) => view?.render(news), loggedOut: () => { switchTo(''); } });
    show();
  }

  function show(): void {
    if (!chat || !settings || (settings.identity_required && !isSigned)) return;
    view = createChatWindow(chat, settings, texts, language);
    shadow.append(view.root);
    view.render([]);
    chat.start();
  }

  identify(dataset['identity']);
  Object.assign(window, { CordboardChat: { identify, open: () => view?.setOpen(true), close: () => view?.setOpen(false) } });

  const parsed = new Promise((resolve) => {
    if (document.readyState === 'loading') addEventListener('DOMContentLoaded', resolve);
    else resolve(undefined);
  });
  Promise.all([loadSettings(url), parsed]).then(([loaded]) => {
    settings = loaded;
    document.body.append(host);
    // Turbo and similar libraries replace the body, or its content, without loading a page.
    const observer = new MutationObserver(() => {
      if (host.isConnected) return;
      for (const copy of document.querySelectorAll('cordboard-chat')) copy.remove();
      document.body.append(host);
      observer.observe(document.body, { childList: true });
    });
    for (const parent of [document.documentElement, document.body]) observer.observe(parent, { childList: true });
    show();
    dispatchEvent(new Event('cordboard-chat-ready'));
  }, (error: unknown) => { console.warn(`Chat: ${String(error)}`); });
}

// A tag manager may insert the script twice.
if (document.currentScript instanceof HTMLScriptElement && !('CordboardChat' in window)) install(document.currentScript);
