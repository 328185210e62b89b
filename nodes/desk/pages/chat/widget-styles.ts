// The widget's styles. Sizes are in pixels, because a website may have any root font size. Below 16 pixels, iOS zooms into a field.

/** Where the chat covers the whole page. */
export const FULL_SCREEN = '(max-width: 480px), (max-height: 480px)';

export const STYLES = `
:host { all: initial !important }
@media print { .widget { display: none } }
* { box-sizing: border-box; margin: 0 }
[hidden] { display: none !important }
.widget { font: 16px/1.4 system-ui, sans-serif; color: #1f2937; color-scheme: light }
.unseen { position: fixed; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%) }
svg { flex: none; width: 24px; height: 24px; fill: none; stroke: currentColor; stroke-width: 2; stroke-linecap: round; stroke-linejoin: round }
button, input, textarea { font: inherit; color: inherit }
button { display: inline-flex; align-items: center; justify-content: center; gap: 6px; min-width: 44px; min-height: 44px; padding: 0 10px; border: 1px solid transparent; border-radius: 8px; background: none; cursor: pointer }
:focus-visible { outline: 2px solid #111827; outline-offset: -2px; box-shadow: 0 0 0 2px #fff }
.primary, header, .visitor .bubble { background: var(--colour); color: var(--on-colour) }
.secondary { border-color: #6b7280 }
.launcher, dialog { position: fixed; inset: auto 20px 20px auto; z-index: 2147483000; box-shadow: 0 6px 24px #0004 }
.launcher { width: 60px; height: 60px; border-radius: 50% }
.launcher svg { width: 30px; height: 30px }
.badge { position: absolute; top: -4px; right: -4px; min-width: 24px; padding: 0 5px; border: 2px solid #fff; border-radius: 12px; background: #b91c1c; color: #fff; font-size: 13px; font-weight: 700; line-height: 20px }
dialog { flex-direction: column; width: 380px; height: 620px; max-width: none; max-height: calc(100% - 40px); padding: 0; overflow: auto; border: 0; border-radius: 14px; background: #fff; color: inherit }
dialog[open] { display: flex }
@media ${FULL_SCREEN} { dialog { inset: 0; width: 100%; height: 100%; max-height: none; border-radius: 0 } }
@media (prefers-reduced-motion: no-preference) { dialog[open] { animation: rise .15s ease-out } }
@keyframes rise { from { transform: translateY(16px) } }
header { display: flex; align-items: center; padding: 6px 6px 6px 16px }
header button { flex: none; font-size: 14px }
h2 { flex: 1; font-size: 17px; overflow-wrap: anywhere }
.status { padding: 8px 16px; background: #f3f4f6; font-size: 14px }
.status:empty { padding: 0 }
.by-email { flex: none; min-height: 32px; font-size: 14px; text-decoration: underline }
.problem { background: #fef3c7 }
.log { display: flex; flex: 1; flex-direction: column; gap: 10px; min-height: 64px; padding: 14px 16px; overflow: auto; overscroll-behavior: contain }
.message { display: flex; flex-direction: column; align-items: flex-start; gap: 2px }
.visitor { align-items: flex-end }
.bubble { max-width: 88%; padding: 8px 12px; overflow: hidden; border: 1px solid transparent; border-radius: 12px; background: #eef0f3; white-space: pre-wrap; overflow-wrap: anywhere }
.bubble a { color: inherit }
.bubble button { display: flex; min-height: 32px; padding: 0; text-align: start; text-decoration: underline }
.menu { display: flex; flex-wrap: wrap; gap: 6px; overflow-wrap: anywhere }
small, .typing { color: #4b5563; font-size: 13px }
.failed small { color: #b91c1c; font-weight: 700 }
.typing { min-height: 22px; padding: 0 16px }
.bar { display: grid; gap: 10px; padding: 12px; border-top: 1px solid #e5e7eb }
.row { display: flex; align-items: flex-end; gap: 6px }
.row > textarea, .row > label, .choices > button { flex: 1; min-width: 0 }
label { display: grid; font-size: 14px }
textarea, input:not([type=radio]) { width: 100%; min-height: 44px; padding: 10px; border: 1px solid #6b7280; border-radius: 8px; background: #fff; font-size: 16px }
textarea { max-height: 132px; resize: none; field-sizing: content }
.details:not([hidden]) + .row textarea { min-height: 88px }
.details, .survey { display: grid; gap: 10px }
fieldset { padding: 0; border: 0 }
legend { padding: 0; font-weight: 600 }
fieldset label { justify-items: center; gap: 2px; padding-top: 8px; cursor: pointer }
[type=radio] { width: 24px; height: 24px; accent-color: var(--colour) }
`;
