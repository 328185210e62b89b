import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  missedRecordings: ['Missed recordings', 'Fehlende Aufzeichnungen', 'Пропущенные записи', 'Grabaciones faltantes'],
  introduction: [
    'These calls should have been recorded and were not, in whole or in part.',
    'Diese Anrufe hätten aufgezeichnet werden sollen, wurden es aber ganz oder teilweise nicht.',
    'Эти звонки должны были быть записаны, но запись отсутствует полностью или частично.',
    'Estas llamadas debían grabarse y no se grabaron, total o parcialmente.',
  ],
  reason: ['Reason', 'Grund', 'Причина', 'Motivo'],
  none: [
    'No recording is missing or incomplete.',
    'Keine Aufzeichnung fehlt oder ist unvollständig.',
    'Пропущенных и неполных записей нет.',
    'No falta ninguna grabación ni hay ninguna incompleta.',
  ],
});

export const reasons = defineMessages({
  'never-policy': ['Overridden by “never”', 'Durch „never“ verhindert', 'Запрещено политикой «never»', 'Anulada por «Nunca»'],
  'consent-refused': ['Consent refused', 'Einwilligung verweigert', 'Отказ от записи', 'Consentimiento denegado'],
  stopped: ['Stopped', 'Gestoppt', 'Остановлена', 'Detenida'],
  'no-audio': ['No audio stored', 'Kein Ton gespeichert', 'Звук не сохранён', 'Sin audio guardado'],
  gaps: ['Gaps', 'Lücken', 'Пропуски', 'Interrupciones'],
  'one-way': ['One-way audio', 'Einseitiger Ton', 'Односторонний звук', 'Audio en un solo sentido'],
});
