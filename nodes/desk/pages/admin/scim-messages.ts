// The texts of SCIM provisioning.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  connect: ['Connect an identity provider', 'Identitätsanbieter verbinden', 'Подключение поставщика учётных записей', 'Conectar un proveedor de identidad'],
  introduction: [
    'Okta, Microsoft Entra ID and other identity providers can create, update and deactivate your users. Enter this URL and a token in the provider’s provisioning settings.',
    'Okta, Microsoft Entra ID und andere Identitätsanbieter können Ihre Benutzer anlegen, ändern und deaktivieren. Tragen Sie diese URL und ein Token in den Bereitstellungseinstellungen des Anbieters ein.',
    'Okta, Microsoft Entra ID и другие поставщики могут создавать, изменять и деактивировать ваших пользователей. Укажите этот URL и токен в настройках синхронизации у поставщика.',
    'Okta, Microsoft Entra ID y otros proveedores de identidad pueden crear, actualizar y desactivar sus usuarios. Indique esta URL y un token en los ajustes de aprovisionamiento del proveedor.',
  ],
  baseUrl: ['SCIM base URL', 'SCIM-Basis-URL', 'Базовый URL SCIM', 'URL base de SCIM'],
  createToken: ['Create a SCIM token', 'SCIM-Token erstellen', 'Создать токен SCIM', 'Crear un token de SCIM'],
  newToken: ['SCIM token', 'SCIM-Token', 'Токен SCIM', 'Token de SCIM'],
  tokens: ['SCIM tokens:', 'SCIM-Token:', 'Токены SCIM:', 'Tokens de SCIM:'],
  onlyAdmins: [
    'Only an admin can set up SCIM.',
    'Nur ein Administrator kann SCIM einrichten.',
    'Настроить SCIM может только администратор.',
    'Solo un administrador puede configurar SCIM.',
  ],
  groupsHelp: [
    'Each group of the provider gets the team of the same name. A group grants a role only after you have chosen one.',
    'Jede Gruppe des Anbieters erhält das gleichnamige Team. Eine Rolle vergibt eine Gruppe erst, wenn Sie eine auswählen.',
    'Каждая группа поставщика получает одноимённую команду. Роль группа даёт только после того, как вы её выберете.',
    'Cada grupo del proveedor recibe el equipo del mismo nombre. Un grupo solo otorga un rol después de que usted elija uno.',
  ],
  openGroups: ['Choose the teams and roles of groups', 'Teams und Rollen der Gruppen wählen', 'Выбрать команды и роли групп', 'Elegir los equipos y roles de los grupos'],
  unlinkedGroup: [
    'The identity provider has not sent this group yet. The first new group with this name will get the team and the role below.',
    'Der Identitätsanbieter hat diese Gruppe noch nicht gesendet. Die erste neue Gruppe dieses Namens erhält das Team und die Rolle unten.',
    'Поставщик ещё не передал эту группу. Первая новая группа с таким названием получит указанные ниже команду и роль.',
    'El proveedor de identidad aún no ha enviado este grupo. El primer grupo nuevo con este nombre recibirá el equipo y el rol de abajo.',
  ],
  linkedGroup: [
    'The identity provider sets this group’s name and members.',
    'Der Identitätsanbieter legt Namen und Mitglieder dieser Gruppe fest.',
    'Название и состав этой группы задаёт поставщик учётных записей.',
    'El proveedor de identidad define el nombre y los miembros de este grupo.',
  ],
  linkedUser: [
    'The identity provider manages this user. Change their name, login name and e-mail address there.',
    'Der Identitätsanbieter verwaltet diesen Benutzer. Ändern Sie Namen, Anmeldenamen und E-Mail-Adresse dort.',
    'Этим пользователем управляет поставщик учётных записей. Меняйте имя, логин и адрес эл. почты у него.',
    'El proveedor de identidad gestiona este usuario. Cambie allí su nombre, su nombre de acceso y su dirección de correo.',
  ],
  teamFromGroups: ['Their groups set their team.', 'Seine Gruppen bestimmen das Team.', 'Команду определяют его группы.', 'Sus grupos determinan su equipo.'],
  roleFromGroups: ['Their groups set their role.', 'Seine Gruppen bestimmen die Rolle.', 'Роль определяют его группы.', 'Sus grupos determinan su rol.'],
  groups: ['Groups:', 'Gruppen:', 'Группы:', 'Grupos:'],
});
