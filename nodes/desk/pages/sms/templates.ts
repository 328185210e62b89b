// Previews an SMS template. The node fills in the template again when it sends the message.

/** Replaces each `{NAME}` that has a value. `{{` and `}}` are literal braces, and a value is never read as a template. */
export function previewTemplate(template: string, values: ReadonlyMap<string, string>): string {
  return template.replace(/\{\{|\}\}|\{([^{}]+)\}/g, (match, name: string | undefined) => name === undefined ? match.charAt(0) : values.get(name) || match);
}
