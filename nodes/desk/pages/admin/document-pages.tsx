// The list of a kind's documents, and the form of each, under one route.
import type { ComponentType, VNode } from 'preact';
import { useRoute } from '../shell/router.ts';
import { DocumentForm, NEW_SEGMENT, type DocumentFormProps } from './document-form.tsx';
import { DocumentList } from './document-list.tsx';

interface DocumentPagesProps {
  /** The kind as written in documents, such as `Queue`. */
  kind: string;
  /** The route of the list, such as `['configuration', 'queues']`. A document's route adds its name. */
  basePath: string[];
  /** Replaces the standard form. */
  Form?: ComponentType<DocumentFormProps>;
}

export function DocumentPages({ kind, basePath, Form = DocumentForm }: DocumentPagesProps): VNode {
  const { path, query } = useRoute();
  const segment = path[basePath.length];
  if (!segment) return <DocumentList key={kind} kind={kind} basePath={basePath} />;
  return <Form key={`${kind}/${segment}/${query.get('copy')}`} kind={kind} basePath={basePath} name={segment === NEW_SEGMENT ? undefined : segment} copyOf={query.get('copy') ?? undefined} />;
}
