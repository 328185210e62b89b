// Writes uncompressed ZIP archives (APPNOTE 4.3), which are the container of XLSX files.

type Bytes = Uint8Array<ArrayBuffer>;
type IntegerField = [value: number, bytes: 2 | 4];

const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit += 1) remainder = remainder & 1 ? (remainder >>> 1) ^ 0xedb88320 : remainder >>> 1;
  return remainder;
});

function crc32(bytes: Bytes): number {
  return (bytes.reduce((remainder, byte) => (remainder >>> 8) ^ (CRC_TABLE[(remainder ^ byte) & 255] ?? 0), 0xffffffff) ^ 0xffffffff) >>> 0;
}

function littleEndian(fields: IntegerField[]): Bytes {
  return Uint8Array.from(fields.flatMap(([value, bytes]) => Array.from({ length: bytes }, (_, index) => (value >>> (8 * index)) & 255)));
}

/** Builds an archive from the paths and texts of its files. */
export function zip(files: Record<string, string>, type: string): Blob {
  const encoder = new TextEncoder();
  const [entries, directory]: [Bytes[], Bytes[]] = [[], []];
  let offset = 0;
  for (const [path, text] of Object.entries(files)) {
    const [name, body] = [encoder.encode(path), encoder.encode(text)];
    // The version, flags (UTF-8), method, time, date, CRC, both sizes, and the lengths of the name and the extra field.
    const header: IntegerField[] = [[20, 2], [0x800, 2], [0, 2], [0, 2], [0x21, 2], [crc32(body), 4], [body.length, 4], [body.length, 4], [name.length, 2], [0, 2]];
    entries.push(littleEndian([[0x04034b50, 4], ...header]), name, body);
    directory.push(littleEndian([[0x02014b50, 4], [20, 2], ...header, [0, 2], [0, 2], [0, 2], [0, 4], [offset, 4]]), name);
    offset += 30 + name.length + body.length;
  }
  const [count, directoryBytes] = [Object.keys(files).length, directory.reduce((sum, part) => sum + part.length, 0)];
  const end = littleEndian([[0x06054b50, 4], [0, 2], [0, 2], [count, 2], [count, 2], [directoryBytes, 4], [offset, 4], [0, 2]]);
  return new Blob([...entries, ...directory, end], { type });
}
