import type { TranslationsFromEnglish } from '../../i18n.ts';

/** Translated help for scheduled reports, categories, evaluation forms and sampling rules. */
export const QUALITY_HELP: Record<string, TranslationsFromEnglish> = {
  'report.only': [
    'Beschränkt den Bericht auf diese Einträge. Ohne Angabe enthält er alle.',
    'Ограничивает отчёт этими объектами. Если пусто, включаются все.',
    'Limita el informe a estas entradas. Si se omite, las incluye todas.',
  ],
  'report.at': [
    'Die Uhrzeit in der Zeitzone des Centers. Ohne Angabe 07:00.',
    'Время в часовом поясе центра. Если пусто — 07:00.',
    'La hora en la zona horaria del centro. Si se omite, 07:00.',
  ],
  'report.of': ['Bestimmt, was der Bericht zählt.', 'Определяет, что учитывает отчёт.', 'Determina qué cuenta el informe.'],
  'report.columns': [
    'Die Spalten des Berichts. Ohne Angabe hat er die üblichen Spalten.',
    'Столбцы отчёта. Если пусто, используются обычные.',
    'Las columnas del informe. Si se omite, tiene las columnas habituales.',
  ],
  'report.group_by': ['Wie die Kennzahlen auf Zeilen verteilt werden.', 'Как показатели делятся на строки.', 'Cómo se reparten las cifras en filas.'],
  'report.interval': ['Die Zeit, die jede Zeile umfasst.', 'Время, которое охватывает каждая строка.', 'El tiempo que abarca cada fila.'],
  'report.compare_with': [
    'Der frühere Zeitraum, dessen Werte daneben stehen.',
    'Прошлый период, значения которого показываются рядом.',
    'El periodo anterior cuyos valores se muestran al lado.',
  ],
  'report.list': [
    'Sendet statt Kennzahlen eine Liste mit festen Spalten, die den ganzen Mandanten umfasst.',
    'Вместо показателей отправляется список с постоянными столбцами по всему арендатору.',
    'En lugar de cifras, envía una lista de columnas fijas que abarca toda la organización.',
  ],
  'report.for_queue': ['Beschränkt die Liste der Kategorien auf eine Warteschlange.', 'Ограничивает список категорий одной очередью.', 'Limita la lista de categorías a una cola.'],
  'report.for_agent': [
    'Beschränkt Agentenaktivität, Kategorien oder Verbindungsqualität auf einen Agenten.',
    'Ограничивает работу операторов, категории или качество связи одним оператором.',
    'Limita a un agente la actividad de los agentes, las categorías o la calidad de las llamadas.',
  ],
  'report.for_team': ['Beschränkt die Agentenaktivität auf ein Team.', 'Ограничивает работу операторов одной командой.', 'Limita la actividad de los agentes a un equipo.'],
  'report.every': ['Wie oft der Bericht gesendet wird.', 'Как часто отправляется отчёт.', 'Con qué frecuencia se envía el informe.'],
  'report.mail_to': ['Die E-Mail-Adressen der Empfänger.', 'Адреса эл. почты получателей.', 'Las direcciones de correo de los destinatarios.'],

  'category.phrases': [
    'Der Anruf muss mindestens eine davon enthalten, in beliebiger grammatischer Form. Anrufe werden bei der Transkription gekennzeichnet.',
    'В звонке должна быть хотя бы одна из них, в любой грамматической форме. Категория назначается при расшифровке.',
    'La llamada debe contener al menos una de ellas, en cualquier forma gramatical. Las llamadas se etiquetan al transcribirse.',
  ],
  'category.exclude': ['Der Anruf darf keine davon enthalten.', 'В звонке не должно быть ни одной из них.', 'La llamada no debe contener ninguna de ellas.'],
  'category.speaker': [
    'Berücksichtigt nur, was diese Seite gesagt hat. Ohne Angabe zählen beide.',
    'Учитывается только речь этой стороны. Если не задано — обеих.',
    'Solo tiene en cuenta lo que dijo esta parte. Si se omite, cuentan ambas.',
  ],
  'category.queues': [
    'Nur Anrufe, die in einer dieser Warteschlangen waren.',
    'Только звонки, побывавшие в одной из этих очередей.',
    'Solo las llamadas que pasaron por una de estas colas.',
  ],
  'centre.transcripts_keep_phone_numbers': [
    'Rufnummern werden nicht geschwärzt, etwa die Rückrufnummer einer Voicemail. Nur Administratoren können dies ändern.',
    'Номера телефонов не скрываются, например номер для обратного звонка в голосовой почте. Изменить может только администратор.',
    'No se ocultan los números de teléfono, como el que se deja en un mensaje de voz. Solo los administradores pueden cambiarlo.',
  ],
  'centre.transcripts_keep_order_numbers': [
    'Bestell-, Rechnungs- und Vorgangsnummern mit bis zu 13 Ziffern werden nicht geschwärzt. Nur Administratoren können dies ändern.',
    'Номера заказов, счетов и обращений длиной до 13 цифр не скрываются. Изменить может только администратор.',
    'No se ocultan los números de pedido, factura o caso de hasta 13 dígitos. Solo los administradores pueden cambiarlo.',
  ],
  'centre.live_transcripts': [
    'Jeder aufgezeichnete Anruf wird schon während des Gesprächs transkribiert.',
    'Каждый записываемый звонок расшифровывается прямо во время разговора.',
    'Cada llamada grabada se transcribe mientras está en curso.',
  ],
  'queue.live_transcripts': [
    'Aufgezeichnete Anrufe dieser Warteschlange werden schon während des Gesprächs transkribiert, auch nach einer Weiterleitung.',
    'Записываемые звонки этой очереди расшифровываются во время разговора, в том числе после перевода.',
    'Las llamadas grabadas de esta cola se transcriben mientras están en curso, también tras una transferencia.',
  ],
  'centre.summaries': [
    'Ein Sprachmodell erhält den geschwärzten Text und schlägt Agenten eine Zusammenfassung vor. Nur Administratoren können dies ändern.',
    'Языковая модель получает текст со скрытыми номерами и предлагает оператору сводку. Изменить может только администратор.',
    'Un modelo de lenguaje recibe el texto con los números ocultos y sugiere un resumen al agente. Solo los administradores pueden cambiarlo.',
  ],
  'category.alert': [
    'Sobald ein Live-Transkript passt, werden die Supervisoren alarmiert.',
    'Как только расшифровка текущего звонка совпадёт, супервизоры получат оповещение.',
    'Los supervisores reciben una alerta en cuanto coincide una transcripción en vivo.',
  ],
  'queue.disposition_examples': [
    'Mit Beispielanfragen wird Agenten in der Nachbearbeitung der passende Ergebniscode vorgeschlagen.',
    'По примерам обращений оператору предлагается подходящий результат во время постобработки.',
    'Con solicitudes de ejemplo se sugiere al agente la tipificación más cercana al terminar.',
  ],
  'disposition-examples.disposition': [
    'Einer der Ergebniscodes, die die Agenten der Warteschlange wählen können.',
    'Один из результатов, которые могут выбрать операторы очереди.',
    'Una de las tipificaciones que pueden elegir los agentes de la cola.',
  ],
  'disposition-examples.examples': [
    'Typische Anfragen in den Worten der Kunden. Etwa 20 sind am besten.',
    'Типичные обращения словами клиентов. Лучше всего около 20.',
    'Solicitudes típicas con las palabras de los clientes. Unas 20 dan el mejor resultado.',
  ],
  'savedreply.questions': [
    'Fragen in den Worten der Kunden. Fragt ein Kunde etwas Ähnliches, wird die Antwort vorgeschlagen.',
    'Вопросы словами клиентов. Когда клиент спрашивает похожее, ответ предлагается оператору.',
    'Preguntas con las palabras de los clientes. La respuesta se sugiere cuando un cliente pregunta algo parecido.',
  ],
  'savedreply.link': [
    'Eine Seite mit weiteren Informationen, die Agenten aus dem Vorschlag öffnen können.',
    'Страница с подробностями, которую оператор может открыть из подсказки.',
    'Una página con más información que los agentes pueden abrir desde la sugerencia.',
  ],
  'centre.transcription': [
    'Was transkribiert wird, wenn eine Spracherkennung eingerichtet ist. Nur Administratoren können dies ändern.',
    'Что расшифровывается, если настроено распознавание речи. Изменить может только администратор.',
    'Qué se transcribe si hay un motor de reconocimiento de voz configurado. Solo los administradores pueden cambiarlo.',
  ],

  'evaluationform.sections': ['Die Gruppen, in die die Fragen gegliedert sind.', 'Группы, на которые разбиты вопросы.', 'Los grupos en los que se organizan las preguntas.'],

  'form-section.name': ['Muss im Bewertungsbogen eindeutig sein.', 'Должен быть уникальным в форме оценки.', 'Debe ser único en el formulario de evaluación.'],
  'form-section.text': ['Die Überschrift, die Bewerter sehen.', 'Заголовок, который видят оценщики.', 'El título que ven los evaluadores.'],
  'form-section.weight': [
    'Der relative Anteil am Ergebnis. Für alle Abschnitte angeben oder für keinen. Ohne Angabe zählen nur die Gewichte der Fragen.',
    'Относительная доля в оценке. Задайте для всех разделов или ни для одного. Если пусто, учитываются только веса вопросов.',
    'Su peso relativo en la puntuación. Indíquelo en todas las secciones o en ninguna. Si se omite, solo cuentan los pesos de las preguntas.',
  ],
  'form-section.questions': ['Die Fragen dieses Abschnitts.', 'Вопросы этого раздела.', 'Las preguntas de esta sección.'],

  'form-question.name': [
    'Muss im Bewertungsbogen eindeutig sein. Berichte gruppieren die Antworten danach.',
    'Должен быть уникальным в форме оценки. По нему отчёты группируют ответы.',
    'Debe ser único en el formulario de evaluación. Los informes agrupan las respuestas por él.',
  ],
  'form-question.text': ['Die Frage, wie Bewerter sie sehen.', 'Формулировка вопроса, которую видят оценщики.', 'La pregunta tal como la ven los evaluadores.'],
  'form-question.weight': [
    'Der Anteil am Ergebnis im Verhältnis zu den anderen Fragen.',
    'Доля в оценке относительно других вопросов.',
    'Su peso en la puntuación respecto a las demás preguntas.',
  ],
  'form-question.critical': [
    'Bei einer Antwort mit 0 Punkten ist die Bewertung nicht bestanden und ihr Ergebnis 0.',
    'При ответе с 0 баллов оценка не пройдена, а её итог равен 0.',
    'Con una respuesta de 0 puntos, la evaluación no se aprueba y su puntuación es 0.',
  ],
  'form-question.allow_not_applicable': [
    'Mit dieser Antwort zählt die Frage nicht zum Ergebnis.',
    'При таком ответе вопрос не учитывается в оценке.',
    'Con esta respuesta, la pregunta no cuenta para la puntuación.',
  ],
  'form-question.options': [
    'Ohne Angabe „Ja“ mit 1 Punkt und „Nein“ mit 0 Punkten.',
    'Если пусто — «Да» (1 балл) и «Нет» (0 баллов).',
    'Si se omite, «Sí» con 1 punto y «No» con 0 puntos.',
  ],

  'answer-option.name': ['Muss innerhalb der Frage eindeutig sein.', 'Должен быть уникальным в пределах вопроса.', 'Debe ser único dentro de la pregunta.'],
  'answer-option.text': ['Die Antwort, wie Bewerter sie sehen.', 'Формулировка ответа, которую видят оценщики.', 'La respuesta tal como la ven los evaluadores.'],
  'answer-option.points': ['Die Punkte für diese Antwort.', 'Баллы за этот ответ.', 'Los puntos de esta respuesta.'],

  'samplingrule.form': [
    'Mit diesem Bogen werden die ausgewählten Anrufe bewertet.',
    'По этой форме оцениваются отобранные звонки.',
    'El formulario con el que se evalúan las llamadas seleccionadas.',
  ],
  'samplingrule.calls_per_agent': [
    'So viele passende Anrufe je Agent werden nach jedem Zeitraum zur Bewertung zugewiesen.',
    'Столько подходящих звонков каждого оператора назначается на оценку по окончании периода.',
    'Cuántas llamadas coincidentes de cada agente se asignan para evaluar tras cada periodo.',
  ],
  'samplingrule.period': [
    'Der Zeitraum für „Anrufe je Agent“, in der Zeitzone des Centers.',
    'Период для поля «Звонков на оператора», в часовом поясе центра.',
    'El periodo de «Llamadas por agente», en la zona horaria del centro.',
  ],
  'samplingrule.due_days': ['So viele Tage hat der Bewerter für die Bewertung.', 'Сколько дней даётся оценщику на оценку.', 'Cuántos días tiene el evaluador para la evaluación.'],
  'samplingrule.queues': [
    'Nur Anrufe, die der Agent aus diesen Warteschlangen angenommen hat.',
    'Только звонки, принятые оператором из этих очередей.',
    'Solo las llamadas que el agente atendió de estas colas.',
  ],
  'samplingrule.teams': [
    'Nur Agenten, die während des Anrufs zu einem dieser Teams gehörten.',
    'Только операторы, которые во время звонка входили в одну из этих команд.',
    'Solo los agentes que pertenecían a uno de estos equipos durante la llamada.',
  ],
  'samplingrule.agents': ['Nur Anrufe dieser Agenten.', 'Только звонки этих операторов.', 'Solo las llamadas de estos agentes.'],
  'samplingrule.direction': ['Nur Anrufe in dieser Richtung.', 'Только звонки этого направления.', 'Solo las llamadas en este sentido.'],
  'samplingrule.dispositions': [
    'Nur Anrufe mit diesen Ergebniscodes. Die Regel wartet nach jedem Anruf 15 Minuten auf den Code.',
    'Только звонки с этими результатами. Правило ждёт 15 минут после звонка, чтобы оператор успел указать результат.',
    'Solo las llamadas con estas tipificaciones. Tras cada llamada, la regla espera la tipificación 15 minutos.',
  ],
  'samplingrule.categories': [
    'Nur Anrufe in einer dieser Kategorien. Die Regel wartet auf das Transkript jedes Anrufs.',
    'Только звонки из этих категорий. Правило ждёт расшифровку каждого звонка.',
    'Solo las llamadas de una de estas categorías. La regla espera la transcripción de cada llamada.',
  ],
  'samplingrule.min_talk_seconds': [
    'Nur Anrufe, bei denen der Agent mindestens so lange verbunden war, einschließlich Haltezeit.',
    'Только звонки, в которых оператор участвовал не меньше этого времени, включая удержание.',
    'Solo las llamadas en las que el agente estuvo conectado al menos este tiempo, incluida la retención.',
  ],
  'samplingrule.max_talk_seconds': [
    'Nur Anrufe, bei denen der Agent höchstens so lange verbunden war, einschließlich Haltezeit.',
    'Только звонки, в которых оператор участвовал не больше этого времени, включая удержание.',
    'Solo las llamadas en las que el agente estuvo conectado como máximo este tiempo, incluida la retención.',
  ],
  'samplingrule.recording': [
    'Nur Anrufe mit oder nur Anrufe ohne Aufzeichnung.',
    'Только звонки с записью или только без неё.',
    'Solo las llamadas con grabación, o solo las que no la tienen.',
  ],
};
