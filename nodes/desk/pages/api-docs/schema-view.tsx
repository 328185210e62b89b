// Shows JSON Schemas as lists of fields, whose nested objects unfold on demand.
import { createContext, Fragment, type ComponentChild, type VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { elementsOf, formsOf, nameOf, type Schema } from './description.ts';
import { t } from './messages.ts';

export const NamedSchemas = createContext<Record<string, Schema>>({});

function joined(items: ComponentChild[], separator: string): VNode {
  return <>{items.map((item, index) => <Fragment key={index}>{index > 0 && separator}{item}</Fragment>)}</>;
}

/** Shows the Markdown that descriptions use: paragraphs, lists and code spans. */
export function Markdown({ text }: { text: string | undefined }): VNode | null {
  const inline = (line: string): ComponentChild[] => line.split('`').map((part, index) => index % 2 ? <code key={index}>{part}</code> : part);
  const block = (lines: string, index: number): VNode => lines.startsWith('- ')
    ? <ul key={index}>{lines.split('\n').map((line) => <li key={line}>{inline(line.slice(2))}</li>)}</ul>
    : <p key={index}>{inline(lines)}</p>;
  return text ? <div class="api-docs-text" lang="en">{text.split('\n\n').map(block)}</div> : null;
}

/** Shows a type in the notation of TypeScript, with links to named schemas. */
function TypeName({ schema }: { schema: Schema }): VNode {
  const nameOfForm = (form: Schema): ComponentChild => {
    const [element] = elementsOf(form);
    if (form.$ref) return <a href={`#${nameOf(form.$ref)}`}>{nameOf(form.$ref)}</a>;
    if (form.const !== undefined) return JSON.stringify(form.const);
    if (element) return <>{form.items ? 'Array<' : 'Record<string, '}<TypeName schema={element} />{'>'}</>;
    const range = form.maximum !== undefined && form.format !== 'int64' ? ` (${form.minimum}–${form.maximum})` : '';
    return [form.type ?? []].flat().map((type) => type === 'string' && form.format ? form.format : type).join(' | ') + range;
  };
  return joined([...new Set(formsOf(schema).map(nameOfForm))], ' | ');
}

/** Returns the objects and enums that a value consists of, looking through references, unions, lists and mappings. */
function partsOf(schema: Schema, named: Record<string, Schema>): Schema[] {
  return formsOf(schema).flatMap((form) => {
    const target = form.$ref ? named[nameOf(form.$ref)] : undefined;
    return target ? partsOf(target, named) : [form, ...elementsOf(form).flatMap((element) => partsOf(element, named))];
  });
}

/** Shows a value's allowed words and, if it has one kind of object, that object's fields. */
function Parts({ schema, isUnfolded, showsRequired }: { schema: Schema, isUnfolded?: boolean, showsRequired: boolean }): VNode {
  const parts = partsOf(schema, useContext(NamedSchemas));
  const [isOpen, setOpen] = useState(false);
  const values = [...new Set(parts.flatMap((part) => part.enum ?? []))];
  const [object, ...otherObjects] = new Set(parts.filter((part) => Object.keys(part.properties ?? {}).length > 0));
  const fields = object && otherObjects.length === 0 && (
    <FieldList showsRequired={showsRequired} fields={Object.entries(object.properties ?? {}).map(([name, field]) => (
      { name, schema: field, description: field.description, required: object.required?.includes(name) }))} />
  );
  return (
    <>
      {values.length > 0 && <p><span class="muted">{t.values}: </span>{joined(values.map((value) => <code key={value}>{value}</code>), ', ')}</p>}
      {fields && (isUnfolded ? fields : <details onToggle={(event) => setOpen(event.currentTarget.open)}><summary>{t.fields}</summary>{isOpen && fields}</details>)}
    </>
  );
}

export interface Field { name: string, schema: Schema, description?: string, required?: boolean, in?: string }

/** `showsRequired` is false for responses, in which every field is present. */
export function FieldList({ fields, showsRequired }: { fields: Field[], showsRequired: boolean }): VNode {
  const sorted = showsRequired ? fields.toSorted((one, other) => Number(other.required ?? false) - Number(one.required ?? false)) : fields;
  return (
    <ul class="api-docs-fields">
      {sorted.map((field) => (
        <li key={field.name}>
          <p>
            <code>{field.name}</code>
            <span class="muted"><TypeName schema={field.schema} /></span>
            {field.in && <span class="badge">{field.in}</span>}
            {showsRequired && field.required && <span class="badge info">{t.required}</span>}
            {field.schema.deprecated && <span class="badge warning">{t.deprecated}</span>}
          </p>
          <Markdown text={field.description} />
          <Parts schema={field.schema} showsRequired={showsRequired} />
        </li>
      ))}
    </ul>
  );
}

export function SchemaView({ schema, showsRequired }: { schema: Schema, showsRequired: boolean }): VNode {
  return (
    <>
      {!schema.properties && <p><TypeName schema={schema} /></p>}
      <Markdown text={schema.description} />
      <Parts schema={schema} isUnfolded showsRequired={showsRequired} />
    </>
  );
}
