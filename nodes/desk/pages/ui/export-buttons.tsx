import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { defineMessages } from '../i18n.ts';
import { Button } from './button.tsx';
import { withErrorToast } from './errors.tsx';
import { downloadSheet, type ExportFormat, type Sheet } from './export.ts';

const t = defineMessages({ exportAs: ['Export as', 'Exportieren als', 'Экспорт в', 'Exportar como'] });

/** The buttons that download a table as CSV and as XLSX. `name` becomes part of the file name. `sheet` may first load further rows. */
export function ExportButtons({ name, sheet }: { name: string, sheet: () => Sheet | Promise<Sheet> }): VNode {
  const [isBusy, setBusy] = useState(false);
  async function download(format: ExportFormat): Promise<void> {
    if (isBusy) return;
    setBusy(true);
    await withErrorToast(async () => downloadSheet(name, format, await sheet())).finally(() => setBusy(false));
  }
  return (
    <div class="buttons" aria-busy={isBusy}>
      {(['csv', 'xlsx'] as const).map((format) => (
        <Button key={format} icon="download" label={`${t.exportAs} ${format.toUpperCase()}`} aria-disabled={isBusy} onClick={() => download(format)}>
          {format.toUpperCase()}
        </Button>
      ))}
    </div>
  );
}
