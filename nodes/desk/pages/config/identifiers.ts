// Derives identifiers from the names that people type.

/** Leaves room for a suffix within the 64 characters of an identifier. */
const STEM_CHARS_MAX = 56;

/** The letters that Unicode does not decompose into a Latin letter and accents. The spelling is that of the spreadsheet import. */
const SPELLINGS = new Map((
  'ä:ae ö:oe ü:ue ß:ss æ:ae œ:oe ø:o ł:l đ:d ð:d þ:th ı:i а:a б:b в:v г:g ґ:g д:d е:e ё:e є:ie ж:zh з:z и:i і:i ї:i й:y к:k л:l м:m н:n о:o п:p р:r ' +
  "с:s т:t у:u ф:f х:kh ц:ts ч:ch ш:sh щ:shch ъ: ы:y ь: э:e ю:yu я:ya ': ’:"
).split(' ').map((pair) => pair.split(':') as [string, string]));

/** Returns `PREFIX-N` with the lowest N from `first` that is free. The prefix is shortened to keep the name valid. */
export function unusedName(prefix: string, isTaken: (name: string) => boolean, first = 1): string {
  for (let number = first; ; number++) {
    const name = `${prefix.slice(0, STEM_CHARS_MAX)}-${number}`;
    if (!isTaken(name)) return name;
  }
}

/** Derives an unused identifier from a display name: "Büro Süd" gives `buero-sued`, then `buero-sued-2`. Other scripts than Latin and Cyrillic give `fallback`. */
export function nameFromTitle(title: string, fallback: string, isTaken: (name: string) => boolean = () => false): string {
  const spelt = [...title.toLowerCase().normalize('NFC')].map((letter) => SPELLINGS.get(letter) ?? letter).join('');
  const words = spelt.normalize('NFKD').replace(/\p{M}/gu, '').match(/[a-z0-9]+/g);
  const name = words?.join('-').slice(0, STEM_CHARS_MAX).replace(/-$/, '') ?? fallback;
  return isTaken(name) ? unusedName(name, isTaken, 2) : name;
}
