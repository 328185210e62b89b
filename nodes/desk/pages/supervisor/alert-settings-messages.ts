// The texts of the forms for alert thresholds.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  alertThresholds: ['Alert thresholds', 'Alarmschwellen', 'Пороги оповещений', 'Umbrales de alerta'],
  warning: ['Warning', 'Warnung', 'Внимание', 'Advertencia'],
  critical: ['Critical', 'Kritisch', 'Критично', 'Crítico'],
  levelOrder: [
    'The critical level must not be reached before the warning level.',
    'Die kritische Schwelle darf nicht vor der Warnschwelle erreicht werden.',
    'Критический порог не должен достигаться раньше предупреждения.',
    'El nivel crítico no debe alcanzarse antes que el de advertencia.',
  ],
  notify: ['Show browser notifications', 'Browser-Benachrichtigungen anzeigen', 'Показывать уведомления браузера', 'Mostrar notificaciones del navegador'],
  notificationsBlocked: [
    'The browser blocks notifications. Allow them in the settings for this site.',
    'Der Browser blockiert Benachrichtigungen. Erlauben Sie sie in den Einstellungen dieser Website.',
    'Браузер блокирует уведомления. Разрешите их в настройках сайта.',
    'El navegador bloquea las notificaciones. Permítalas en los ajustes de este sitio.',
  ],
  aboutTenant: [
    'These thresholds apply to all agents, and to each queue that has none of its own. An empty field turns that level off.',
    'Diese Schwellen gelten für alle Agenten und für jede Warteschlange ohne eigene Schwellen. Ein leeres Feld schaltet die Stufe aus.',
    'Эти пороги действуют для всех операторов и для очередей без собственных порогов. Пустое поле отключает уровень.',
    'Estos umbrales se aplican a todos los agentes y a cada cola que no tenga los suyos. Un campo vacío desactiva ese nivel.',
  ],
  aboutQueue: [
    'These thresholds apply to everybody who watches this queue. An empty field turns that level off.',
    'Diese Schwellen gelten für alle, die diese Warteschlange beobachten. Ein leeres Feld schaltet die Stufe aus.',
    'Эти пороги действуют для всех, кто следит за этой очередью. Пустое поле отключает уровень.',
    'Estos umbrales se aplican a todos los que supervisan esta cola. Un campo vacío desactiva ese nivel.',
  ],
  aboutReadOnly: [
    'These are the thresholds of the whole centre, which you cannot change. Each queue can have its own, on the queue’s page.',
    'Dies sind die Schwellen des ganzen Centers, die Sie nicht ändern können. Jede Warteschlange kann auf ihrer Seite eigene erhalten.',
    'Это пороги всего центра, и изменить их вы не можете. Собственные пороги очереди задаются на её странице.',
    'Estos son los umbrales de todo el centro, que usted no puede cambiar. Cada cola puede tener los suyos, en la página de la cola.',
  ],
  aboutBrowser: [
    'Until the cluster’s upgrade is finished, your thresholds are stored in this browser and apply to all your queues. An empty field turns that level off.',
    'Bis das Upgrade des Clusters abgeschlossen ist, liegen Ihre Schwellen in diesem Browser und gelten für alle Ihre Warteschlangen. Ein leeres Feld schaltet die Stufe aus.',
    'До завершения обновления кластера ваши пороги хранятся в этом браузере и действуют для всех ваших очередей. Пустое поле отключает уровень.',
    'Hasta que finalice la actualización del clúster, sus umbrales se guardan en este navegador y se aplican a todas sus colas. Un campo vacío desactiva ese nivel.',
  ],
  threshold: ['Threshold', 'Schwelle', 'Порог', 'Umbral'],
  isDefault: ['default', 'Standard', 'по умолчанию', 'predeterminado'],
  off: ['Off', 'Aus', 'Выкл.', 'Desactivado'],
  edit: ['Edit thresholds', 'Schwellen bearbeiten', 'Изменить пороги', 'Editar umbrales'],
  useDefaults: ['Use the defaults', 'Standardwerte verwenden', 'Значения по умолчанию', 'Usar los predeterminados'],
  useBrowser: ['Copy from this browser', 'Aus diesem Browser übernehmen', 'Взять из этого браузера', 'Copiar de este navegador'],
  mailTo: ['Send alerts by e-mail to', 'Alarme per E-Mail senden an', 'Отправлять оповещения на адреса', 'Enviar alertas por correo a'],
  mailHelp: ['Separate addresses with commas.', 'Trennen Sie Adressen durch Kommas.', 'Разделяйте адреса запятыми.', 'Separe las direcciones con comas.'],
  recipients: [
    (list: string) => `Alerts are e-mailed to ${list}.`,
    (list: string) => `Alarme gehen per E-Mail an ${list}.`,
    (list: string) => `Оповещения отправляются на ${list}.`,
    (list: string) => `Las alertas se envían por correo a ${list}.`,
  ],
  noRecipients: [
    'Alerts are not e-mailed to anybody.',
    'Alarme werden an niemanden gesendet.',
    'Оповещения никому не отправляются.',
    'Las alertas no se envían por correo a nadie.',
  ],
  noMailServer: [
    'No e-mail can be sent, because no mail server is set up. Ask your administrator.',
    'Es können keine E-Mails gesendet werden, weil kein Mailserver eingerichtet ist. Wenden Sie sich an Ihren Administrator.',
    'Письма не отправляются: почтовый сервер не настроен. Обратитесь к администратору.',
    'No se pueden enviar correos porque no hay un servidor de correo configurado. Consulte a su administrador.',
  ],
  saved: ['The alert thresholds were saved.', 'Die Alarmschwellen wurden gespeichert.', 'Пороги оповещений сохранены.', 'Se guardaron los umbrales de alerta.'],
});

export const thresholdLabels = defineMessages({
  waiting: ['Waiting calls', 'Wartende Anrufe', 'Ожидающие звонки', 'Llamadas en espera'],
  longest: ['Longest wait (seconds)', 'Längste Wartezeit (Sekunden)', 'Макс. ожидание (секунды)', 'Espera máxima (segundos)'],
  level: ['Service level below (%)', 'Servicelevel unter (%)', 'Уровень обслуживания ниже (%)', 'Nivel de servicio inferior a (%)'],
  ready: ['Ready agents below', 'Bereite Agenten unter', 'Готовых операторов меньше', 'Agentes disponibles por debajo de'],
  call: ['Time in a call (minutes)', 'Gesprächsdauer (Minuten)', 'Время разговора (минуты)', 'Tiempo en llamada (minutos)'],
  wrapUp: ['Time in wrap-up (minutes)', 'Nachbearbeitungszeit (Minuten)', 'Время постобработки (минуты)', 'Tiempo en trabajo posterior (minutos)'],
  break: ['Time on a break (minutes)', 'Pausendauer (Minuten)', 'Время перерыва (минуты)', 'Tiempo en pausa (minutos)'],
});
