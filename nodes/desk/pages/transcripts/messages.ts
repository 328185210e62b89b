// The texts of transcripts, their search and their measurements.
import { defineMessages } from '../i18n.ts';

export const speakers = defineMessages({
  customer: ['Customer', 'Kunde', 'Клиент'],
  agent: ['Agent', 'Agent', 'Оператор'],
});

export const sources = defineMessages({
  recording: ['Call', 'Anruf', 'Звонок'],
  voicemail: ['Voicemail', 'Voicemail', 'Голосовая почта'],
});

export const t = defineMessages({
  transcript: ['Transcript', 'Transkript', 'Расшифровка'],
  pending: ['The transcript is not ready yet.', 'Das Transkript ist noch nicht fertig.', 'Расшифровка ещё не готова.'],
  checkAgain: ['Check again', 'Erneut prüfen', 'Проверить снова'],
  failed: ['The recording could not be transcribed.', 'Die Aufzeichnung konnte nicht transkribiert werden.', 'Не удалось расшифровать запись.'],
  noSpeech: ['No speech was recognised.', 'Es wurde keine Sprache erkannt.', 'Речь не распознана.'],
  mayContainErrors: [
    'The transcript was created automatically and may contain errors.',
    'Das Transkript wurde automatisch erstellt und kann Fehler enthalten.',
    'Расшифровка создана автоматически и может содержать ошибки.',
  ],
  playFrom: [(time: string) => `Play from ${time}`, (time: string) => `Ab ${time} abspielen`, (time: string) => `Воспроизвести с ${time}`],

  // The search.
  searchTranscripts: ['Search transcripts', 'Transkripte durchsuchen', 'Поиск по расшифровкам'],
  results: ['Search results', 'Suchergebnisse', 'Результаты поиска'],
  words: ['Words or "a phrase"', 'Wörter oder "eine Wortgruppe"', 'Слова или "фраза"'],
  speaker: ['Speaker', 'Sprecher', 'Кто говорит'],
  source: ['Source', 'Quelle', 'Источник'],
  introduction: [
    'Type the words that were said. They match in any grammatical form. Put an exact phrase in double quotes.',
    'Geben Sie die gesprochenen Wörter ein. Sie werden in jeder grammatischen Form gefunden. Setzen Sie eine Wortgruppe in doppelte Anführungszeichen.',
    'Введите слова из разговора. Они ищутся в любой грамматической форме. Точную фразу заключите в двойные кавычки.',
  ],
  operators: [
    'Put OR between words to find either: cancel OR refund. Put a minus sign before a word to leave out the calls that have it: cancel -appointment.',
    'Schreiben Sie OR zwischen zwei Wörter, um eines von beiden zu finden: kündigen OR erstatten. Ein Minuszeichen schließt Anrufe mit diesem Wort aus: stornieren -Termin.',
    'Поставьте OR между словами, чтобы найти любое из них: отмена OR возврат. Минус перед словом исключает звонки, в которых оно есть: отмена -запись.',
  ],
  needsEngine: [
    'Recordings and voicemail are transcribed only if a speech-to-text engine is configured.',
    'Aufzeichnungen und Voicemails werden nur transkribiert, wenn eine Spracherkennung eingerichtet ist.',
    'Записи и голосовая почта расшифровываются, только если настроено распознавание речи.',
  ],
  needsHistory: ['Transcripts require a history database.', 'Transkripte erfordern eine Verlaufsdatenbank.', 'Для расшифровок нужна база данных истории.'],

  // Categories and measurements.
  conversation: ['Conversation analytics', 'Gesprächsanalyse', 'Анализ разговора'],
  category: ['Category', 'Kategorie', 'Категория'],
  categories: ['Categories', 'Kategorien', 'Категории'],
  agentTalkShare: ['Agent talk share', 'Sprechanteil des Agenten', 'Доля речи оператора'],
  customerTalkShare: ['Customer talk share', 'Sprechanteil des Kunden', 'Доля речи клиента'],
  silence: ['Silence', 'Stille', 'Тишина'],
  agentInterruptions: ['Interruptions by the agent', 'Unterbrechungen durch den Agenten', 'Перебивания оператором'],
  customerInterruptions: ['Interruptions by the customer', 'Unterbrechungen durch den Kunden', 'Перебивания клиентом'],
});
