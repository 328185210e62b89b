// The buttons that hold, resume and drop one participant of a conference or a consultation.
import type { VNode } from 'preact';
import { decimalCallId, rpc } from '../api/client.ts';
import type { DeskCall, DeskParty, Participant } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction } from '../ui/dialog.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { partySelector } from './conference.ts';
import { t as desk } from './messages.ts';

const t = defineMessages({
  drop: ['Drop', 'Trennen', 'Отключить', 'Desconectar'],
  dropCustomer: [
    'The call with this participant ends. You stay connected to everyone you consulted.',
    'Das Gespräch mit diesem Teilnehmer endet. Sie bleiben mit allen hinzugezogenen Teilnehmern verbunden.',
    'Разговор с этим участником завершится. Вы останетесь на связи со всеми, кого подключили.',
    'La llamada con este participante finaliza. Usted sigue en línea con todas las personas a las que consultó.',
  ],
});

interface ParticipantControlsProps {
  call: DeskCall;
  participant: Participant;
  party: DeskParty;
  name: string;
}

export default function ParticipantControls({ call, participant, party, name }: ParticipantControlsProps): VNode {
  const isHeld = party.state === 'held';
  const control = (action: 'HOLD' | 'RESUME' | 'DROP'): unknown => withErrorToast(() => rpc('Admin/ActOnCall', {
    participant: { call: decimalCallId(call.call), agent: call.agent, participant, ...partySelector(call, party), control: `PARTICIPANT_CONTROL_${action}` },
  }));

  async function drop(): Promise<void> {
    const isConfirmed = participant !== 'PARTICIPANT_CUSTOMER' || await confirmAction({ title: `${t.drop}: ${name}`, text: t.dropCustomer, action: t.drop, danger: true });
    if (isConfirmed) control('DROP');
  }

  const holdText = isHeld ? desk.resume : desk.hold;
  return (
    <span class="buttons">
      <Button icon={isHeld ? 'play' : 'pause'} label={`${holdText}: ${name}`} onClick={() => control(isHeld ? 'RESUME' : 'HOLD')}>{holdText}</Button>
      <Button icon="hangUp" label={`${t.drop}: ${name}`} onClick={drop}>{t.drop}</Button>
    </span>
  );
}
