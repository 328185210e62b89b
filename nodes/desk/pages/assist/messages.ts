// The texts of live transcripts, suggested replies and summaries.
import { defineMessages } from '../i18n.ts';

export const statements = defineMessages({
  reason: ['Reason', 'Anliegen', 'Причина обращения', 'Motivo'],
  outcome: ['Outcome', 'Ergebnis', 'Итог', 'Resultado'],
  follow_up: ['Follow-up', 'Nächste Schritte', 'Дальнейшие действия', 'Seguimiento'],
});

export const t = defineMessages({
  liveTranscript: ['Live transcript', 'Live-Transkript', 'Расшифровка в реальном времени', 'Transcripción en vivo'],
  nothingSaid: ['Words appear here a few seconds after they are said.', 'Gesprochenes erscheint hier nach wenigen Sekunden.', 'Слова появляются здесь через несколько секунд.', 'Las palabras aparecen aquí unos segundos después de decirse.'],
  delayed: ['The transcript is delayed. The call is not affected.', 'Das Transkript ist verzögert. Der Anruf ist nicht betroffen.', 'Расшифровка задерживается. На звонок это не влияет.', 'La transcripción va con retraso. La llamada no se ve afectada.'],
  hasGaps: ['Some speech is missing.', 'Ein Teil des Gesprächs fehlt.', 'Часть разговора отсутствует.', 'Falta parte de la conversación.'],
  numbersLater: ['Numbers appear after 20 seconds, unless they are card data.', 'Zahlen erscheinen nach 20 Sekunden, außer Kartendaten.', 'Числа появляются через 20 секунд, если это не данные карты.', 'Los números aparecen a los 20 segundos, salvo los datos de tarjeta.'],
  suggestedReplies: ['Suggested replies', 'Vorgeschlagene Antworten', 'Предлагаемые ответы', 'Respuestas sugeridas'],
  noSuggestions: ['No replies can be suggested at present.', 'Zurzeit können keine Antworten vorgeschlagen werden.', 'Сейчас предложить ответы невозможно.', 'Ahora no se pueden sugerir respuestas.'],
  insert: ['Insert', 'Einfügen', 'Вставить', 'Insertar'],
  moreInformation: ['More information', 'Weitere Informationen', 'Подробнее', 'Más información'],
  soFar: ['Summary so far', 'Bisheriger Verlauf', 'Кратко о разговоре', 'Resumen hasta ahora'],
  suggestedSummary: ['Suggested summary', 'Vorgeschlagene Zusammenfassung', 'Предлагаемая сводка', 'Resumen sugerido'],
  summaries: ['Summaries', 'Zusammenfassungen', 'Сводки', 'Resúmenes'],
  byModel: ['A language model wrote this, and it may be wrong.', 'Ein Sprachmodell hat dies geschrieben. Es kann falsch sein.', 'Этот текст написала языковая модель, он может быть неверным.', 'Lo ha escrito un modelo de lenguaje y puede ser incorrecto.'],
  writing: ['A summary is being written. You need not wait for it.', 'Eine Zusammenfassung wird erstellt. Sie müssen nicht darauf warten.', 'Сводка готовится. Ждать её не обязательно.', 'Se está escribiendo un resumen. No hace falta esperarlo.'],
  isMissing: ['A suggestion is missing.', 'Ein Vorschlag fehlt.', 'Не удалось получить подсказку.', 'Falta una sugerencia.'],
  suggestedDisposition: ['Suggested disposition', 'Vorgeschlagenes Ergebnis', 'Предлагаемый результат', 'Tipificación sugerida'],
  confirm: ['Confirm summary', 'Zusammenfassung bestätigen', 'Подтвердить сводку', 'Confirmar el resumen'],
  dismiss: ['Dismiss summary', 'Zusammenfassung verwerfen', 'Отклонить сводку', 'Descartar el resumen'],
  confirmed: ['Confirmed', 'Bestätigt', 'Подтверждено', 'Confirmado'],
  suggested: ['Summaries suggested', 'Vorgeschlagene Zusammenfassungen', 'Предложено сводок', 'Resúmenes sugeridos'],
  accepted: ['Accepted', 'Übernommen', 'Принято', 'Aceptados'],
  edited: ['Corrected', 'Korrigiert', 'Исправлено', 'Corregidos'],
  dismissed: ['Dismissed', 'Verworfen', 'Отклонено', 'Descartados'],
  dispositions: ['Dispositions suggested', 'Vorgeschlagene Ergebnisse', 'Предложено результатов', 'Tipificaciones sugeridas'],
  chosen: ['Chosen', 'Gewählt', 'Выбрано', 'Elegidas'],
  reportHelp: [
    'The shares refer to all suggestions, including those that no agent has reviewed.',
    'Die Anteile beziehen sich auf alle Vorschläge, auch auf die ungeprüften.',
    'Доли рассчитаны по всем подсказкам, включая непроверенные.',
    'Los porcentajes se refieren a todas las sugerencias, incluidas las que nadie ha revisado.',
  ],
});
