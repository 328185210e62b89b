// Shrinks a photo that is too large to send.

/** The longer side of a shrunk photo, in pixels. It keeps a receipt or a label readable. */
const SIDE_MAX = 2_560;

/** Returns the file itself if it fits, or if it is not a picture that the browser can read. */
export async function shrinkPhoto(file: File, bytesMax: number): Promise<File> {
  const picture = file.size > bytesMax && file.type.startsWith('image/') && await createImageBitmap(file).catch(() => undefined);
  if (!picture) return file;
  const scale = Math.min(1, SIDE_MAX / Math.max(picture.width, picture.height));
  const canvas = Object.assign(document.createElement('canvas'), { width: picture.width * scale, height: picture.height * scale });
  canvas.getContext('2d')?.drawImage(picture, 0, 0, canvas.width, canvas.height);
  const shrunk = await new Promise<Blob | null>((resolve) => { canvas.toBlob(resolve, 'image/jpeg', 0.85); });
  return shrunk ? new File([shrunk], `${file.name.replace(/\.\w+$/, '')}.jpg`, { type: shrunk.type }) : file;
}
