// Makes searches ignore case and accents, as `search_text.rs` in the crate live-views does on the server.

/** Unicode does not decompose these letters. */
const PLAIN_LETTERS: Record<string, string> = { ß: 'ss', æ: 'ae', œ: 'oe', đ: 'd', ı: 'i', ł: 'l', ø: 'o' };

/** Returns a text in lower case and without accents, so that `muller` finds Müller. Apply it to both the search and the text that is searched. */
export function foldForSearch(text: string): string {
  return text.toLowerCase().normalize('NFD').replace(/[\u0300-\u036f]/g, '').replace(/[ßæœđıłø]/g, (letter) => PLAIN_LETTERS[letter] ?? letter);
}
