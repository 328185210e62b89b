// The questions of an evaluation, by section.
import type { VNode } from 'preact';
import type { EvaluationQuestion } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useUniqueId } from '../ui/hooks.ts';
import type { EvaluationEditor } from './evaluation-editor.ts';
import { formatScore } from './evaluation-values.ts';
import { builtInAnswers, t } from './messages.ts';

interface ScorecardProps {
  editor: EvaluationEditor;
  mayEdit: boolean;
  /** Marks the questions without an answer, after an attempt to submit. */
  showMissing: boolean;
}

export function Scorecard(props: ScorecardProps): VNode {
  const { form, sections: scores = [] } = props.editor.evaluation.details ?? {};
  return (
    <>
      {form?.sections.map((section) => (
        <div key={section.name} class="stack quality-section">
          <div class="quality-heading">
            <h3>{section.text || section.name}</h3>
            <span class="muted">{formatScore(scores.find(({ name }) => name === section.name)?.score)}</span>
          </div>
          {section.questions.map((question) => <Question key={question.name} question={question} {...props} />)}
        </div>
      ))}
    </>
  );
}

function Question({ question, editor, mayEdit, showMissing }: ScorecardProps & { question: EvaluationQuestion }): VNode {
  const [id, chosen] = [useUniqueId(), editor.answerTo(question.name)];
  const options = [...question.options, ...question.allow_not_applicable ? [{ name: 'n/a', text: '' }] : []];
  const label = (name: string): string => options.find((option) => option.name === name)?.text || labelOf(builtInAnswers, name);
  const text = <>{question.text || question.name} {question.critical && <span class="badge warning">{t.critical}</span>}</>;
  if (!mayEdit) {
    const { score } = editor.evaluation.details?.answers.find((answer) => answer.question === question.name) ?? {};
    const style = score === undefined ? '' : { 0: 'danger', 100: 'success' }[score] ?? 'warning';
    return <div class="quality-heading quality-answer"><p>{text}</p><b class={`badge ${style}`}>{label(chosen) || '–'}</b></div>;
  }
  const isMissing = showMissing && !chosen;
  return (
    <fieldset class="quality-question" aria-describedby={isMissing ? `${id}-error` : undefined} data-question={question.name}>
      <legend>{text}</legend>
      <div class="buttons">
        {options.map(({ name }) => (
          <label key={name} class="checkbox">
            <input type="radio" name={id} checked={chosen === name} onChange={() => editor.setAnswer(question.name, name)} />{label(name)}
          </label>
        ))}
      </div>
      {isMissing && <p id={`${id}-error`} class="field-error">{t.answerRequired}</p>}
    </fieldset>
  );
}
