// Asks for the name of a new flow, its template, and what that template needs.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { hasSpeechDialogue } from '../api/cluster-version.ts';
import { loadDocument, useDocuments } from '../config/documents.ts';
import { confirmTitle } from '../config/duplicates.ts';
import { nameFromTitle } from '../config/identifiers.ts';
import { OwnQueuesContext, ReferencePicker } from '../config/reference-picker.tsx';
import type { ConfigDocument } from '../config/values.ts';
import { defineMessages } from '../i18n.ts';
import { languageName } from '../prompts/languages.ts';
import { useDefaultLanguage } from '../prompts/prompt-audio.ts';
import { useApp } from '../shell/app-context.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { Field, SelectField, TextField } from '../ui/field.tsx';
import { FLOW_TEMPLATES, ORDER_PLACEHOLDER, buildTemplate, hasSlots, type FlowTemplate, type Question } from './flow-templates.ts';
import { t as flowTexts } from './messages.ts';
import { t as speech } from './speech-messages.ts';
import { TEMPLATE_LANGUAGES } from './template-prompts.ts';

export const TITLE_CHARS_MAX = 100;
const NEW_HOURS = ['mon-fri 09:00-17:00'];

const templateNames = defineMessages({
  empty: ['Empty flow', 'Leerer Ablauf', 'Пустой сценарий', 'Flujo vacío'],
  mainMenu: [
    'Main menu with hours and voicemail',
    'Hauptmenü mit Öffnungszeiten und Voicemail',
    'Главное меню с часами работы и голосовой почтой',
    'Menú principal con horario y buzón de voz',
  ],
  callback: ['Callback', 'Rückruf', 'Обратный звонок', 'Devolución de llamada'],
  orderStatus: ['Order status', 'Bestellstatus', 'Статус заказа', 'Estado de un pedido'],
  takeOrder: ['Take an order', 'Bestellung aufnehmen', 'Приём заказа', 'Tomar un pedido'],
  bookAppointment: ['Book an appointment', 'Termin buchen', 'Запись на приём', 'Reservar una cita'],
  reminder: ['Appointment reminder', 'Terminerinnerung', 'Напоминание о записи', 'Recordatorio de cita'],
  survey: ['Satisfaction survey', 'Zufriedenheitsumfrage', 'Оценка качества', 'Encuesta de satisfacción'],
});

const templateHelp = defineMessages({
  empty: ['You add every step yourself.', 'Sie fügen jeden Schritt selbst hinzu.', 'Все шаги вы добавляете сами.', 'Usted agrega todos los pasos.'],
  mainMenu: [
    'Greets callers and offers your queues. Outside business hours, it takes a voicemail.',
    'Begrüßt Anrufer und bietet Ihre Warteschlangen an. Außerhalb der Öffnungszeiten nimmt es eine Voicemail auf.',
    'Приветствует абонентов и предлагает ваши очереди. В нерабочее время записывает сообщение.',
    'Saluda a los llamantes y les ofrece sus colas. Fuera del horario de atención, graba un mensaje de voz.',
  ],
  callback: [
    'Lets callers choose between waiting and being called back. Publishing turns on callbacks for the queue.',
    'Anrufer wählen zwischen Warten und einem Rückruf. Das Veröffentlichen schaltet Rückrufe für die Warteschlange ein.',
    'Абонент выбирает: ждать или заказать обратный звонок. Публикация включает обратные звонки в очереди.',
    'Permite a los llamantes elegir entre esperar o que se les devuelva la llamada. Al publicar, se activa la devolución de llamada en la cola.',
  ],
  orderStatus: [
    'Asks for the order number, looks it up in your shop system and reads out its status.',
    'Fragt nach der Bestellnummer, sucht sie in Ihrem Shopsystem und sagt den Status an.',
    'Спрашивает номер заказа, ищет его в вашей системе и сообщает статус.',
    'Pide el número de pedido, lo consulta en el sistema de su tienda y lee su estado.',
  ],
  takeOrder: [
    'Callers say their address, a product, a quantity and a delivery day. The flow sends the order to your shop system. Replace the example products with your own.',
    'Anrufer nennen Adresse, Produkt, Menge und Liefertag. Der Ablauf sendet die Bestellung an Ihr Shopsystem. Ersetzen Sie die Beispielprodukte durch Ihre eigenen.',
    'Абонент называет адрес, товар, количество и день доставки. Сценарий отправляет заказ в вашу систему. Замените товары из примера своими.',
    'Los llamantes dicen su dirección, un producto, una cantidad y un día de entrega. El flujo envía el pedido al sistema de su tienda. Reemplace los productos de ejemplo por los suyos.',
  ],
  bookAppointment: [
    'Callers say their name, a day and a time. The flow books the appointment in your calendar system, or asks for another time.',
    'Anrufer nennen Namen, Tag und Uhrzeit. Der Ablauf bucht den Termin in Ihrem Kalendersystem oder fragt nach einem anderen.',
    'Абонент называет имя, день и время. Сценарий создаёт запись в вашем календаре или просит выбрать другое время.',
    'Los llamantes dicen su nombre, un día y una hora. El flujo reserva la cita en su sistema de agenda, o pide otra hora.',
  ],
  reminder: [
    'For a campaign without agents. It reads out the contact list’s columns Appointment date and Appointment time, and asks for a confirmation.',
    'Für eine Kampagne ohne Agenten. Liest die Spalten Appointment date und Appointment time der Kontaktliste vor und bittet um eine Bestätigung.',
    'Для кампании без операторов. Зачитывает столбцы Appointment date и Appointment time из списка контактов и просит подтвердить запись.',
    'Para una campaña sin agentes. Lee las columnas «Appointment date» y «Appointment time» de la lista de contactos y pide una confirmación.',
  ],
  survey: [
    'Asks for a score from 1 to 5 after the agent hangs up.',
    'Fragt nach einer Note von 1 bis 5, nachdem der Agent aufgelegt hat.',
    'Просит поставить оценку от 1 до 5 после разговора с оператором.',
    'Pide una puntuación de 1 a 5 después de que el agente cuelga.',
  ],
});

const t = defineMessages({
  template: ['Template', 'Vorlage', 'Шаблон', 'Plantilla'],
  language: ['Language that callers hear', 'Sprache für Anrufer', 'Язык для абонентов', 'Idioma que oyen los llamantes'],
  queue: ['Queue that takes the calls', 'Warteschlange für die Anrufe', 'Очередь для вызовов', 'Cola que atiende las llamadas'],
  secondQueue: ['Second queue (optional)', 'Zweite Warteschlange (optional)', 'Вторая очередь (необязательно)', 'Segunda cola (opcional)'],
  surveyedQueue: [
    'Ask the callers of this queue (optional)',
    'Anrufer dieser Warteschlange befragen (optional)',
    'Опрашивать абонентов этой очереди (необязательно)',
    'Preguntar a los llamantes de esta cola (opcional)',
  ],
  none: ['None', 'Keine', 'Нет', 'Ninguno'],
  newHours: [
    'New: Monday to Friday, 9:00 to 17:00',
    'Neu: Montag bis Freitag, 9:00 bis 17:00',
    'Новые: с понедельника по пятницу, с 9:00 до 17:00',
    'Nuevo: de lunes a viernes, de 9:00 a 17:00',
  ],
  url: ['Address of the lookup', 'Adresse der Abfrage', 'Адрес запроса', 'Dirección de la consulta'],
  urlHelp: [
    'Write {order} where the order number goes. The response must be JSON with a field “status” that is processing, shipped or delivered.',
    'Schreiben Sie {order} an die Stelle der Bestellnummer. Die Antwort muss JSON mit einem Feld „status“ sein, das processing, shipped oder delivered lautet.',
    'Напишите {order} на месте номера заказа. Ответ должен быть в формате JSON с полем «status»: processing, shipped или delivered.',
    'Escriba {order} donde va el número de pedido. La respuesta debe ser JSON con un campo «status» que sea processing, shipped o delivered.',
  ],
  orderUrl: [
    'It receives a POST request with the JSON fields caller, address, product, quantity and day. The response needs a “status” that is ordered, taken or sold-out.',
    'Sie erhält eine POST-Anfrage mit den JSON-Feldern caller, address, product, quantity und day. Die Antwort braucht einen „status“: ordered, taken oder sold-out.',
    'На него приходит запрос POST с полями JSON caller, address, product, quantity и day. В ответе нужно поле «status»: ordered, taken или sold-out.',
    'Recibe una solicitud POST con los campos JSON caller, address, product, quantity y day. La respuesta necesita un «status» que sea ordered, taken o sold-out.',
  ],
  bookingUrl: [
    'It receives a POST request with the JSON fields caller, name, day and time. The response needs a “status” that is booked or taken.',
    'Sie erhält eine POST-Anfrage mit den JSON-Feldern caller, name, day und time. Die Antwort braucht einen „status“: booked oder taken.',
    'На него приходит запрос POST с полями JSON caller, name, day и time. В ответе нужно поле «status»: booked или taken.',
    'Recibe una solicitud POST con los campos JSON caller, name, day y time. La respuesta necesita un «status» que sea booked o taken.',
  ],
  needsPlaceholder: ['The address must contain {order}.', 'Die Adresse muss {order} enthalten.', 'Адрес должен содержать {order}.', 'La dirección debe contener {order}.'],
  chooseQueue: ['Choose a queue from the list.', 'Wählen Sie eine Warteschlange aus der Liste.', 'Выберите очередь из списка.', 'Elija una cola de la lista.'],
});

interface NewFlowDialogProps {
  isTaken: (name: string) => boolean;
  /** Receives the new flow, followed by the documents that it needs. */
  onCreate: (documents: ConfigDocument[]) => void;
  onClose: () => void;
}

export function NewFlowDialog({ isTaken, onCreate, onClose }: NewFlowDialogProps): VNode {
  const defaultLanguage = useDefaultLanguage();
  const schedules = useDocuments('Schedule').data?.documents;
  const isMonthFirst = useDocuments('Centre').data?.documents[0]?.['country'] === 'US';
  const { session } = useApp();
  const [template, setTemplate] = useState<FlowTemplate | 'empty'>('empty');
  const [values, setValues] = useState<Partial<Record<Question | 'title' | 'language', string>>>({});
  const [error, setError] = useState<string>();
  const needsUpgrade = template !== 'empty' && hasSlots(template) && !hasSpeechDialogue(session);
  const questions: readonly Question[] = template === 'empty' || needsUpgrade ? [] : FLOW_TEMPLATES[template].questions;
  const language = TEMPLATE_LANGUAGES.find((known) => known === (values.language ?? defaultLanguage)) ?? 'en';
  const { title = '', url = '', schedule: hours = schedules?.[0]?.name ?? '' } = values;
  const set = (field: keyof typeof values) => (value: string): void => setValues({ ...values, [field]: value });

  async function create(): Promise<void> {
    if (needsUpgrade) return setError(speech.needsUpgrade);
    const identity = { name: nameFromTitle(title, 'flow', isTaken), title: title.trim() };
    if (!await confirmTitle({ kind: 'Flow', ...identity })) return undefined;
    if (template === 'empty') return onCreate([{ kind: 'Flow', ...identity, steps: [] }]);
    if (questions.includes('url') && !url.includes(ORDER_PLACEHOLDER)) return setError(t.needsPlaceholder);
    const chosen = [values[questions.includes('queue') ? 'queue' : 'surveyedQueue'], questions.includes('secondQueue') ? values.secondQueue : undefined];
    const queues = await Promise.all(chosen.map(async (name) => name ? (await loadDocument('Queue', name))?.document : undefined));
    const [queue, secondQueue] = queues;
    if (chosen.some((name, index) => name && !queues[index]) || (questions.includes('queue') && !queue)) return setError(t.chooseQueue);
    const newName = nameFromTitle(`${title} hours`, 'hours', (name) => Boolean(schedules?.some((other) => other.name === name)));
    const schedule = schedules?.find(({ name }) => name === hours) ?? { kind: 'Schedule', name: newName, title: identity.title, hours: NEW_HOURS };
    onCreate(buildTemplate(template, { ...identity, language, defaultLanguage, queue, secondQueue, schedule, url: url.trim(), isMonthFirst }));
  }

  function field(question: Question): VNode {
    switch (question) {
      case 'url': return <TextField key={question} label={t.url} help={t.urlHelp} required pattern="https?://.+" placeholder="https://shop.example.com/orders/{order}" value={url} onChange={set('url')} />;
      case 'orderUrl': case 'bookingUrl': return <TextField key={question} label={t.url} help={t[question]} required pattern="https?://.+" placeholder="https://" value={url} onChange={set('url')} />;
      case 'schedule': {
        const options = [...schedules?.map(({ name, title: label = name }) => [name, label] as const) ?? [], ['', t.newHours] as const];
        return <SelectField key={question} label={flowTexts.openingHours} value={hours} options={options} onChange={set('schedule')} />;
      }
      default: return (
        <Field key={question} label={t[question]}>
          {(attributes) => <ReferencePicker {...attributes} kind="Queue" value={values[question] ?? ''} emptyLabel={question === 'queue' ? undefined : t.none} onChange={set(question)} />}
        </Field>
      );
    }
  }
  return (
    <FormDialog title={flowTexts.addFlow} action={flowTexts.add} error={error} onClose={onClose} onSubmit={() => create().catch((failure: unknown) => setError(errorMessage(failure)))}>
      <TextField label={flowTexts.name} required pattern=".*\S.*" maxLength={TITLE_CHARS_MAX} autocomplete="off" value={title} onChange={set('title')} />
      <SelectField label={t.template} help={templateHelp[template]} value={template} options={Object.entries(templateNames)} onChange={(chosen) => { setTemplate(chosen as FlowTemplate); setError(undefined); }} />
      {needsUpgrade && !error && <p class="info-box">{speech.needsUpgrade}</p>}
      {/* A template reads its queues' documents, and some templates change them. */}
      <OwnQueuesContext.Provider value>{questions.map(field)}</OwnQueuesContext.Provider>
      {questions.length > 0 && <SelectField label={t.language} value={language} options={TEMPLATE_LANGUAGES.map((code) => [code, languageName(code)])} onChange={set('language')} />}
    </FormDialog>
  );
}
