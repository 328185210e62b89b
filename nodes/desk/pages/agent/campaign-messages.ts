// The texts of an agent's campaign calls, which the header needs too.
import { defineMessages } from '../i18n.ts';

export const campaignTexts = defineMessages({
  campaign: ['Campaign', 'Kampagne', 'Кампания'],
  dial: ['Dial', 'Wählen', 'Набрать'],
  skip: ['Skip', 'Überspringen', 'Пропустить'],
  contactToPreview: ['Contact to call', 'Anzurufender Kontakt', 'Контакт для звонка'],
  showContact: ['Show contact', 'Kontakt anzeigen', 'Показать контакт'],
  scheduleCallback: ['Schedule callback', 'Rückruf planen', 'Запланировать звонок'],
});

/** The stages of a campaign call before the contact answers, by the values of `CampaignCard.stage`. */
export const campaignStageLabels = defineMessages({
  preview: ['Preview', 'Vorschau', 'Предпросмотр'],
  connecting: ['Connecting', 'Verbindungsaufbau', 'Подключение'],
  dialling: ['Dialling', 'Wählt', 'Набор номера'],
});
