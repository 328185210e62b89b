import type { ConversationState, LiveConversation } from '../api/types.ts';
import type { Names } from '../ui/names.ts';
import { conversationStates, t } from './messages.ts';

/** Names a conversation's state. One that runs a flow has the state of waiting for the customer, which would suggest that an agent has it. */
export function describeState({ state, flow }: { state: ConversationState } & Partial<Pick<LiveConversation, 'flow'>>, names: Names): string {
  return flow ? t.inFlow(names.of('Flow', flow)) : conversationStates[state];
}
