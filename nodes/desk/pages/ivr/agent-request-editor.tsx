// Edits where callers go who ask for an agent at a question of the flow.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorsContext } from '../config/editor-parts.tsx';
import { isWithin, withKey } from '../config/values.ts';
import { ActionEditor } from './action-editor.tsx';
import { useFlowEditor } from './flow-editor-state.ts';
import { AGENT_REQUEST, acceptsSpeech } from './flow-model.ts';
import { FLOW_INDEX, stepPath } from './flow-problems.ts';
import { t } from './speech-messages.ts';
import { describeAgentRequest } from './step-descriptions.ts';

export function AgentRequestEditor(): VNode | null {
  const [editor, errors] = [useFlowEditor(), useContext(ErrorsContext)];
  const action = editor.flow[AGENT_REQUEST];
  if (action === undefined && !editor.steps.some(acceptsSpeech)) return null;
  const hasError = [...errors.keys()].some((path) => isWithin(path, AGENT_REQUEST) || isWithin(path, stepPath(FLOW_INDEX)));
  return (
    <details class="ivr-agent-request" ref={(details) => { if (details && hasError) details.open = true; }}>
      <summary>{t.agentRequest}<span class="ivr-summary">{describeAgentRequest(editor, action)}</span></summary>
      {!editor.isUpgraded ? <p class="info-box">{t.needsUpgrade}</p> : (
        <div class="ivr-branch-fields">
          <p class="field-help ivr-wide">{t.agentRequestHelp}</p>
          <ActionEditor index={FLOW_INDEX} path={AGENT_REQUEST} action={action} emptyLabel={t.automatic} place={(steps) => [...steps]}
            onChange={(changed) => editor.setFlow(withKey(editor.draft.flow ?? editor.flow, AGENT_REQUEST, changed))} />
        </div>
      )}
    </details>
  );
}
