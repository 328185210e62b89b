import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  logInToCall: [
    'Log in to make and take calls.',
    'Melden Sie sich an, um zu telefonieren.',
    'Войдите, чтобы звонить и принимать звонки.',
    'Inicie sesión para hacer y recibir llamadas.',
  ],
  phoneIn: [
    (origin: string) => `Log in to the phone in ${origin}.`,
    (origin: string) => `Melden Sie sich beim Telefon in ${origin} an.`,
    (origin: string) => `Войдите в телефон на сайте ${origin}.`,
    (origin: string) => `Inicie sesión en el teléfono de ${origin}.`,
  ],
  wrongAccount: [
    'This account cannot use the phone on this site. Log in as an agent of this contact centre.',
    'Dieses Konto kann das Telefon auf dieser Website nicht verwenden. Melden Sie sich als Agent dieses Contact-Centers an.',
    'Эта учётная запись не может пользоваться телефоном на этом сайте. Войдите как оператор этого контакт-центра.',
    'Esta cuenta no puede usar el teléfono en este sitio. Inicie sesión como agente de este centro de contacto.',
  ],
  noOpener: [
    'This window cannot reach the phone. Open it with the phone’s “Log in” button. If you did, ask your administrator to check the site’s Cross-Origin-Opener-Policy.',
    'Dieses Fenster erreicht das Telefon nicht. Öffnen Sie es im Telefon mit „Anmelden“. Falls Sie das getan haben, bitten Sie Ihren Administrator, die Cross-Origin-Opener-Policy der Website zu prüfen.',
    'Это окно не связано с телефоном. Откройте его кнопкой «Войти» в телефоне. Если вы так и сделали, попросите администратора проверить Cross-Origin-Opener-Policy сайта.',
    'Esta ventana no puede comunicarse con el teléfono. Ábrala con el botón «Iniciar sesión» del teléfono. Si ya lo hizo, pida a su administrador que revise la Cross-Origin-Opener-Policy del sitio.',
  ],
  closeWindow: [
    'You are logged in. You can close this window.',
    'Sie sind angemeldet. Sie können dieses Fenster schließen.',
    'Вы вошли. Это окно можно закрыть.',
    'Ha iniciado sesión. Puede cerrar esta ventana.',
  ],
  notEmbedded: [
    'This phone works only inside another application, which embeds it with /embed/cordboard-phone.js.',
    'Dieses Telefon funktioniert nur in einer anderen Anwendung, die es mit /embed/cordboard-phone.js einbettet.',
    'Этот телефон работает только внутри другого приложения, которое встраивает его с помощью /embed/cordboard-phone.js.',
    'Este teléfono solo funciona dentro de otra aplicación, que lo integra con /embed/cordboard-phone.js.',
  ],
});
