// The texts of the SSO settings.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  storeSecret: ['Store the client secret', 'Client-Secret speichern', 'Сохранить секрет клиента', 'Guardar el secreto de cliente'],
  store: ['Store', 'Speichern', 'Сохранить', 'Guardar'],
  clientSecret: ['Client secret', 'Client-Secret', 'Секрет клиента', 'Secreto de cliente'],
  clientSecretHelp: [
    'Copy it from your identity provider. It replaces the previous one, and is never shown again.',
    'Kopieren Sie es von Ihrem Identitätsanbieter. Es ersetzt das bisherige und wird nie wieder angezeigt.',
    'Скопируйте его у провайдера учётных записей. Он заменит прежний и больше не будет показан.',
    'Cópielo de su proveedor de identidad. Reemplaza al anterior y no se vuelve a mostrar.',
  ],
  secretStored: ['The client secret was stored.', 'Das Client-Secret wurde gespeichert.', 'Секрет клиента сохранён.', 'Se guardó el secreto de cliente.'],
  needsSecretName: [
    'To store a client secret, first enter a name for it under “Secret”, such as “sso”, and save.',
    'Um ein Client-Secret zu speichern, geben Sie zuerst unter „Secret“ einen Namen wie „sso“ ein und speichern Sie.',
    'Чтобы сохранить секрет клиента, сначала укажите его имя в поле «Секрет», например «sso», и сохраните настройки.',
    'Para guardar un secreto de cliente, escriba primero un nombre en «Secreto», como «sso», y guarde.',
  ],
  saveFirst: [
    'Save your changes to use these buttons.',
    'Speichern Sie Ihre Änderungen, um diese Schaltflächen zu verwenden.',
    'Сохраните изменения, чтобы пользоваться этими кнопками.',
    'Guarde los cambios para usar estos botones.',
  ],
  test: ['Test SSO', 'SSO testen', 'Проверить SSO', 'Probar SSO'],
  testPassed: [
    (url: string) => `The provider responds, and its login page is ${url}. Only a login shows whether it accepts the client ID and the secret.`,
    (url: string) => `Der Anbieter antwortet, und seine Anmeldeseite ist ${url}. Erst eine Anmeldung zeigt, ob er Client-ID und Secret akzeptiert.`,
    (url: string) => `Провайдер отвечает, его страница входа: ${url}. Принимает ли он ID клиента и секрет, покажет только вход.`,
    (url: string) => `El proveedor responde y su página de inicio de sesión es ${url}. Solo al iniciar sesión se sabrá si acepta el ID de cliente y el secreto.`,
  ],
  unlinkAll: ['Unlink all SSO accounts', 'Alle SSO-Konten trennen', 'Отвязать все учётные записи SSO', 'Desvincular todas las cuentas de SSO'],
  unlinkAllEffect: [
    'Each user is linked again to the first SSO account that logs in with their name. Do this if the provider has changed its user IDs, as it may for a new app registration.',
    'Jeder Benutzer wird wieder mit dem ersten SSO-Konto verknüpft, das sich mit seinem Namen anmeldet. Tun Sie dies, wenn der Anbieter seine Benutzer-IDs geändert hat, etwa bei einer neuen App-Registrierung.',
    'Каждый пользователь будет заново связан с первой учётной записью SSO, которая войдёт под его именем. Это нужно, если провайдер сменил идентификаторы пользователей, например после новой регистрации приложения.',
    'Cada usuario se vuelve a vincular a la primera cuenta de SSO que inicie sesión con su nombre. Hágalo si el proveedor cambió sus ID de usuario, como puede ocurrir al registrar una aplicación nueva.',
  ],
  unlinkedAll: ['All SSO accounts were unlinked.', 'Alle SSO-Konten wurden getrennt.', 'Все учётные записи SSO отвязаны.', 'Se desvincularon todas las cuentas de SSO.'],
});
