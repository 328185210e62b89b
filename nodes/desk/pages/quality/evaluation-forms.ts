import { can, rpc } from '../api/client.ts';
import type { EvaluationForm } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { useQuery } from '../ui/hooks.ts';
import { useNames, type Choices } from '../ui/names.ts';

export interface Forms {
  /** Undefined until the forms are known. */
  choices: Choices | undefined;
  title: (name: string) => string;
  find: (name: string) => EvaluationForm | undefined;
}

/** Loads the current evaluation forms. Roles that may not list them get only their display names. */
export function useForms(): Forms {
  const names = useNames();
  const mayList = can(useApp().session, 'Quality/ListEvaluationForms');
  const { data } = useQuery(async () => (mayList ? (await rpc('Quality/ListEvaluationForms')).forms : []), [mayList]);
  const info = (name: string): NonNullable<typeof data>[number] | undefined => data?.find(({ form }) => form?.name === name);
  return {
    choices: data?.flatMap(({ form, title }) => (form ? [[form.name, title || form.name] as const] : [])),
    title: (name) => info(name)?.title || names.of('EvaluationForm', name),
    find: (name) => info(name)?.form,
  };
}
