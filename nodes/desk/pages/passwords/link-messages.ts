// The texts of invitations and password reset links.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  invitations: ['Invitations', 'Einladungen', 'Приглашения', 'Invitaciones'],
  user: ['User', 'Benutzer', 'Пользователь', 'Usuario'],
  result: ['Result', 'Ergebnis', 'Результат', 'Resultado'],
  link: ['Link', 'Link', 'Ссылка', 'Enlace'],
  progress: [
    (done: number, total: number) => `Invited ${done} of ${total}…`,
    (done: number, total: number) => `${done} von ${total} eingeladen …`,
    (done: number, total: number) => `Приглашено ${done} из ${total}…`,
    (done: number, total: number) => `Invitados: ${done} de ${total}…`,
  ],
  summary: [
    (sent: number, links: number, failed: number) => `E-mailed: ${sent}. Links to pass on: ${links}. Not invited: ${failed}.`,
    (sent: number, links: number, failed: number) => `Per E-Mail gesendet: ${sent}. Links zum Weitergeben: ${links}. Nicht eingeladen: ${failed}.`,
    (sent: number, links: number, failed: number) => `Отправлено писем: ${sent}. Ссылок для передачи: ${links}. Не приглашено: ${failed}.`,
    (sent: number, links: number, failed: number) => `Enviados por correo: ${sent}. Enlaces por entregar: ${links}. Sin invitar: ${failed}.`,
  ],
  sentTo: [
    (address: string) => `Sent to ${address}`,
    (address: string) => `Gesendet an ${address}`,
    (address: string) => `Отправлено на ${address}`,
    (address: string) => `Enviado a ${address}`,
  ],
  linkHelp: [
    'Give each link only to its user, because whoever opens it chooses the password. A link works once, expires after seven days, and is not shown again.',
    'Geben Sie jeden Link nur dem jeweiligen Benutzer, denn wer ihn öffnet, wählt das Passwort. Ein Link funktioniert einmal, läuft nach sieben Tagen ab und wird nicht erneut angezeigt.',
    'Передайте каждую ссылку только её владельцу: пароль задаст тот, кто её откроет. Ссылка одноразовая, действует семь дней и больше не будет показана.',
    'Entregue cada enlace solo a su usuario, porque quien lo abra elige la contraseña. Un enlace funciona una sola vez, vence a los siete días y no se vuelve a mostrar.',
  ],
  copyLink: ['Copy link', 'Link kopieren', 'Копировать ссылку', 'Copiar enlace'],
  copied: ['Copied', 'Kopiert', 'Скопировано', 'Copiado'],
  stop: ['Stop', 'Anhalten', 'Остановить', 'Detener'],
  needsPublicUrl: [
    (url: string) => `An e-mail needs the address at which users open Cordboard. Is it ${url}?`,
    (url: string) => `Für eine E-Mail wird die Adresse benötigt, unter der Benutzer Cordboard öffnen. Ist es ${url}?`,
    (url: string) => `Для письма нужен адрес, по которому пользователи открывают Cordboard. Это ${url}?`,
    (url: string) => `Un correo necesita la dirección en la que los usuarios abren Cordboard. ¿Es ${url}?`,
  ],
  usePublicUrl: ['Save this address and send', 'Adresse speichern und senden', 'Сохранить адрес и отправить', 'Guardar esta dirección y enviar'],

  resetTitle: ['Reset your password', 'Passwort zurücksetzen', 'Сброс пароля', 'Restablezca su contraseña'],
  account: ['Username or e-mail address', 'Benutzername oder E-Mail-Adresse', 'Логин или адрес эл. почты', 'Nombre de usuario o dirección de correo'],
  sendLink: ['Send link', 'Link senden', 'Отправить ссылку', 'Enviar enlace'],
  resetRequested: [
    'If this account exists and has an e-mail address, a link is on its way. It is valid for one hour. If nothing arrives, ask an administrator.',
    'Wenn dieses Konto existiert und eine E-Mail-Adresse hat, ist ein Link unterwegs. Er gilt eine Stunde. Kommt nichts an, wenden Sie sich an einen Administrator.',
    'Если такая учётная запись существует и у неё есть адрес эл. почты, ссылка уже отправлена. Она действует один час. Если письмо не придёт, обратитесь к администратору.',
    'Si esta cuenta existe y tiene una dirección de correo, recibirá un enlace válido durante una hora. Si no llega nada, consulte a un administrador.',
  ],
  resetUnavailable: [
    'Password reset by e-mail is not set up here. Ask an administrator to reset your password.',
    'Das Zurücksetzen per E-Mail ist hier nicht eingerichtet. Bitten Sie einen Administrator, Ihr Passwort zurückzusetzen.',
    'Сброс пароля по эл. почте здесь не настроен. Попросите администратора сбросить ваш пароль.',
    'Aquí no está configurado el restablecimiento por correo. Pida a un administrador que restablezca su contraseña.',
  ],
  choosePassword: ['Choose your password', 'Wählen Sie Ihr Passwort', 'Задайте пароль', 'Elija su contraseña'],
  saveAndLogIn: ['Save and log in', 'Speichern und anmelden', 'Сохранить и войти', 'Guardar e iniciar sesión'],
  invalidLink: [
    'This link has expired or has already been used. Choose Forgot password on the login page, or ask an administrator for a new invitation.',
    'Dieser Link ist abgelaufen oder wurde bereits verwendet. Wählen Sie auf der Anmeldeseite „Passwort vergessen“, oder bitten Sie einen Administrator um eine neue Einladung.',
    'Срок действия ссылки истёк, или она уже использована. Выберите «Забыли пароль» на странице входа или попросите у администратора новое приглашение.',
    'Este enlace venció o ya se usó. Elija «¿Olvidó su contraseña?» en la página de inicio de sesión, o pida una nueva invitación a un administrador.',
  ],
  toLogin: ['Go to the login page', 'Zur Anmeldeseite', 'На страницу входа', 'Ir a la página de inicio de sesión'],
  passwordSaved: [
    'Your password was saved. Log in with it.',
    'Ihr Passwort wurde gespeichert. Melden Sie sich damit an.',
    'Пароль сохранён. Войдите с ним.',
    'Se guardó su contraseña. Inicie sesión con ella.',
  ],
});

/** Why an invitation was not e-mailed. */
export const deliveryLabels = defineMessages({
  INVITATION_DELIVERY_LINK_ONLY: ['Link created', 'Link erstellt', 'Ссылка создана', 'Enlace creado'],
  INVITATION_DELIVERY_NO_ADDRESS: ['No e-mail address', 'Keine E-Mail-Adresse', 'Нет адреса эл. почты', 'Sin dirección de correo'],
  INVITATION_DELIVERY_NO_MAIL_SERVER: ['No mail server is set up', 'Kein Mailserver eingerichtet', 'Почтовый сервер не настроен', 'No hay un servidor de correo configurado'],
  INVITATION_DELIVERY_NO_PUBLIC_URL: ['Not e-mailed yet', 'Noch nicht gesendet', 'Письмо ещё не отправлено', 'Aún sin enviar'],
  INVITATION_DELIVERY_FAILED: ['The e-mail could not be sent', 'Die E-Mail konnte nicht gesendet werden', 'Не удалось отправить письмо', 'No se pudo enviar el correo'],
});
