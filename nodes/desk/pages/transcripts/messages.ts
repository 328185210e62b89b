// The texts of transcripts, their search and their measurements.
import { defineMessages } from '../i18n.ts';

export const speakers = defineMessages({
  customer: ['Customer', 'Kunde', 'Клиент', 'Cliente'],
  agent: ['Agent', 'Agent', 'Оператор', 'Agente'],
});

export const sources = defineMessages({
  recording: ['Call', 'Anruf', 'Звонок', 'Llamada'],
  voicemail: ['Voicemail', 'Voicemail', 'Голосовая почта', 'Buzón de voz'],
});

export const t = defineMessages({
  transcript: ['Transcript', 'Transkript', 'Расшифровка', 'Transcripción'],
  pending: ['The transcript is not ready yet.', 'Das Transkript ist noch nicht fertig.', 'Расшифровка ещё не готова.', 'La transcripción aún no está lista.'],
  checkAgain: ['Check again', 'Erneut prüfen', 'Проверить снова', 'Volver a comprobar'],
  failed: [
    'The recording could not be transcribed.',
    'Die Aufzeichnung konnte nicht transkribiert werden.',
    'Не удалось расшифровать запись.',
    'No se pudo transcribir la grabación.',
  ],
  noSpeech: ['No speech was recognised.', 'Es wurde keine Sprache erkannt.', 'Речь не распознана.', 'No se reconoció ninguna voz.'],
  mayContainErrors: [
    'The transcript was created automatically and may contain errors.',
    'Das Transkript wurde automatisch erstellt und kann Fehler enthalten.',
    'Расшифровка создана автоматически и может содержать ошибки.',
    'La transcripción se creó automáticamente y puede contener errores.',
  ],
  playFrom: [
    (time: string) => `Play from ${time}`,
    (time: string) => `Ab ${time} abspielen`,
    (time: string) => `Воспроизвести с ${time}`,
    (time: string) => `Reproducir desde ${time}`,
  ],

  // The search.
  searchTranscripts: ['Search transcripts', 'Transkripte durchsuchen', 'Поиск по расшифровкам', 'Buscar en transcripciones'],
  results: ['Search results', 'Suchergebnisse', 'Результаты поиска', 'Resultados de la búsqueda'],
  words: ['Words or "a phrase"', 'Wörter oder "eine Wortgruppe"', 'Слова или "фраза"', 'Palabras o "una frase"'],
  speaker: ['Speaker', 'Sprecher', 'Кто говорит', 'Hablante'],
  source: ['Source', 'Quelle', 'Источник', 'Origen'],
  introduction: [
    'Type the words that were said. They match in any grammatical form. Put an exact phrase in double quotes.',
    'Geben Sie die gesprochenen Wörter ein. Sie werden in jeder grammatischen Form gefunden. Setzen Sie eine Wortgruppe in doppelte Anführungszeichen.',
    'Введите слова из разговора. Они ищутся в любой грамматической форме. Точную фразу заключите в двойные кавычки.',
    'Escriba las palabras que se dijeron. Coinciden en cualquier forma gramatical. Ponga una frase exacta entre comillas dobles.',
  ],
  operators: [
    'Put OR between words to find either: cancel OR refund. Put a minus sign before a word to leave out the calls that have it: cancel -appointment.',
    'Schreiben Sie OR zwischen zwei Wörter, um eines von beiden zu finden: kündigen OR erstatten. Ein Minuszeichen schließt Anrufe mit diesem Wort aus: stornieren -Termin.',
    'Поставьте OR между словами, чтобы найти любое из них: отмена OR возврат. Минус перед словом исключает звонки, в которых оно есть: отмена -запись.',
    'Ponga OR entre palabras para encontrar cualquiera de ellas: cancelar OR reembolso. Ponga un signo menos delante de una palabra para excluir las llamadas que la contienen: cancelar -cita.',
  ],
  needsEngine: [
    'Recordings and voicemail are transcribed only if a speech-to-text engine is configured.',
    'Aufzeichnungen und Voicemails werden nur transkribiert, wenn eine Spracherkennung eingerichtet ist.',
    'Записи и голосовая почта расшифровываются, только если настроено распознавание речи.',
    'Las grabaciones y los mensajes de voz solo se transcriben si hay un motor de reconocimiento de voz configurado.',
  ],
  needsHistory: [
    'Transcripts require a history database.',
    'Transkripte erfordern eine Verlaufsdatenbank.',
    'Для расшифровок нужна база данных истории.',
    'Las transcripciones requieren una base de datos de historial.',
  ],

  // Categories and measurements.
  conversation: ['Conversation analytics', 'Gesprächsanalyse', 'Анализ разговора', 'Análisis de la conversación'],
  category: ['Category', 'Kategorie', 'Категория', 'Categoría'],
  categories: ['Categories', 'Kategorien', 'Категории', 'Categorías'],
  agentTalkShare: ['Agent talk share', 'Sprechanteil des Agenten', 'Доля речи оператора', 'Proporción de habla del agente'],
  customerTalkShare: ['Customer talk share', 'Sprechanteil des Kunden', 'Доля речи клиента', 'Proporción de habla del cliente'],
  silence: ['Silence', 'Stille', 'Тишина', 'Silencio'],
  agentInterruptions: ['Interruptions by the agent', 'Unterbrechungen durch den Agenten', 'Перебивания оператором', 'Interrupciones del agente'],
  customerInterruptions: ['Interruptions by the customer', 'Unterbrechungen durch den Kunden', 'Перебивания клиентом', 'Interrupciones del cliente'],
});
