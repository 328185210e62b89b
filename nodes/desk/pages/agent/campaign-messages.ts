// The texts of an agent's campaign calls, which the header needs too.
import { defineMessages } from '../i18n.ts';

export const campaignTexts = defineMessages({
  campaign: ['Campaign', 'Kampagne', 'Кампания', 'Campaña'],
  dial: ['Dial', 'Wählen', 'Набрать', 'Marcar'],
  skip: ['Skip', 'Überspringen', 'Пропустить', 'Omitir'],
  contactToPreview: ['Contact to call', 'Anzurufender Kontakt', 'Контакт для звонка', 'Contacto por llamar'],
  showContact: ['Show contact', 'Kontakt anzeigen', 'Показать контакт', 'Mostrar contacto'],
  scheduleCallback: ['Schedule callback', 'Rückruf planen', 'Запланировать звонок', 'Programar devolución de llamada'],
});

/** The stages of a campaign call before the contact answers, by the values of `CampaignCard.stage`. */
export const campaignStageLabels = defineMessages({
  preview: ['Preview', 'Vorschau', 'Предпросмотр', 'Vista previa'],
  connecting: ['Connecting', 'Verbindungsaufbau', 'Подключение', 'Conectando'],
  dialling: ['Dialling', 'Wählt', 'Набор номера', 'Marcando'],
});
