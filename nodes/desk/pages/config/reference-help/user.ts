import type { TranslationsFromEnglish } from '../../i18n.ts';

/** Translated help for users, call forwarding and star codes. */
export const USER_HELP: Record<string, TranslationsFromEnglish> = {
  'agent.ha1_md5': [
    'Der MD5-Hash (HA1), den „cordctl get“ statt des Passworts ausgibt.',
    'Хеш MD5 (HA1), который «cordctl get» выводит вместо пароля.',
    'El hash MD5 (HA1) que «cordctl get» muestra en lugar de la contraseña.',
  ],
  'agent.ha1_sha256': [
    'Der SHA-256-Hash (HA1), den „cordctl get“ statt des Passworts ausgibt.',
    'Хеш SHA-256 (HA1), который «cordctl get» выводит вместо пароля.',
    'El hash SHA-256 (HA1) que «cordctl get» muestra en lugar de la contraseña.',
  ],
  'agent.excluded_queues': [
    'Die Warteschlangen des Teams oder Routing-Profils, die dieser Agent nicht bedient.',
    'Очереди команды или профиля маршрутизации, которые этот оператор не обслуживает.',
    'Las colas del equipo o del perfil de enrutamiento que este agente no atiende.',
  ],
  'agent.excluded_skills': [
    'Die Skills des Teams oder Routing-Profils, die dieser Agent nicht hat.',
    'Навыки команды или профиля маршрутизации, которых у этого оператора нет.',
    'Las habilidades del equipo o del perfil de enrutamiento que este agente no tiene.',
  ],
  'agent.start': [
    'Der Status beim Anlegen des Agenten. Spätere Änderungen wirken sich nicht aus.',
    'Статус при создании оператора. Последующие изменения на него не влияют.',
    'El estado al crear el agente. Los cambios posteriores no tienen efecto.',
  ],
  'agent.ring_all_contacts': [
    'Andernfalls klingelt nur das zuletzt registrierte Telefon.',
    'Иначе звонит только телефон, зарегистрированный последним.',
    'De lo contrario, solo suena el último teléfono registrado.',
  ],
  'agent.srtp': [
    'Ob Gespräche mit den Telefonen des Agenten verschlüsselt werden.',
    'Шифруется ли звук на телефонах оператора.',
    'Si se cifran las llamadas con los teléfonos del agente.',
  ],
  'agent.calls_out_max': [
    'Wie viele externe Anrufe der Agent gleichzeitig führen darf.',
    'Сколько внешних звонков оператор может совершать одновременно.',
    'Cuántas llamadas externas puede tener el agente a la vez.',
  ],
  'agent.minutes_out_max': [
    'Ist das Tageslimit erreicht, werden neue externe Anrufe abgelehnt.',
    'Когда дневной лимит исчерпан, новые внешние звонки отклоняются.',
    'Al alcanzar el límite diario, se rechazan las nuevas llamadas externas.',
  ],
  'agent.mail_to': [
    'Diese E-Mail-Adressen erhalten die Voicemails des Agenten.',
    'Адреса эл. почты, на которые приходят голосовые сообщения оператора.',
    'Estas direcciones de correo reciben los mensajes de voz del agente.',
  ],
  'agent.test_caller': [
    'Anrufe dieses Kontos gelten als Kundenanrufe, etwa für Tests. Es kann nur die Rufnummern des Mandanten wählen.',
    'Звонки этой учётной записи считаются клиентскими, например для тестов. Ей доступны только номера арендатора.',
    'Las llamadas de esta cuenta se tratan como llamadas de clientes, por ejemplo para pruebas. Solo puede marcar los números de la organización.',
  ],
  'agent.contact': [
    'Wird angerufen, solange kein Telefon registriert ist. Der Host muss eine IP-Adresse sein.',
    'Вызывается, пока нет зарегистрированного телефона. Хост должен быть IP-адресом.',
    'Recibe las llamadas mientras no hay un teléfono registrado. El host debe ser una dirección IP.',
  ],
  'agent.deactivated': [
    'Ein deaktivierter Benutzer kann sich nicht anmelden und keine Anrufe annehmen. Name, Einstellungen und Verlauf bleiben erhalten.',
    'Деактивированный пользователь не может входить и принимать звонки. Имя, настройки и история сохраняются.',
    'Un usuario desactivado no puede iniciar sesión ni atender llamadas. Se conservan su nombre, sus ajustes y su historial.',
  ],
  'agent.sso_name': [
    'Der Wert des SSO-Claims, an dem der Benutzer bei der ersten Anmeldung erkannt wird. Ohne Angabe sein alternativer Login oder sein Login.',
    'Значение утверждения SSO, по которому пользователь определяется при первом входе. Если пусто — дополнительный логин или логин.',
    'El valor del claim de SSO que identifica al usuario en su primer inicio de sesión. Si se omite, su nombre de acceso alternativo o su nombre de acceso.',
  ],

  'queue-membership.name': ['Die Warteschlange, die bedient wird.', 'Обслуживаемая очередь.', 'La cola que se atiende.'],
  'queue-membership.tier': [
    'Agenten niedrigerer Stufen erhalten Anrufe zuerst.',
    'Операторы меньшего уровня получают звонки раньше.',
    'Los agentes de los escalones más bajos reciben las llamadas primero.',
  ],
  'queue-membership.weight': [
    'Die Warteschlange mit dem höchsten Gewicht wird zuerst bedient. Bei „Zufällig nach Gewicht“ bestimmt es auch den Anteil an Anrufen.',
    'Сначала обслуживается очередь с наибольшим весом. В стратегии «Случайно с учётом веса» он задаёт и долю звонков.',
    'Se atiende primero la cola de mayor peso. Con «Aleatoria ponderada», también determina la proporción de llamadas.',
  ],

  'forwarding-destination.for': [
    'Wie lange es am Ziel klingelt. Ohne Angabe 20 Sekunden.',
    'Сколько длится вызов адресата. Если пусто — 20 секунд.',
    'Cuánto suena el destino. Si se omite, 20 segundos.',
  ],

  'forwarding-rule.when': ['In welchem Fall die Anrufe umgeleitet werden.', 'В каком случае звонки переадресуются.', 'En qué caso se desvían las llamadas.'],
  'forwarding-rule.after': [
    'Die Klingeldauer vor der Umleitung, nur bei „Keine Antwort“. Ohne Angabe 15 Sekunden.',
    'Длительность вызова до переадресации, только для условия «Нет ответа». Если пусто — 15 секунд.',
    'El tiempo de timbre antes del desvío, solo con «Sin respuesta». Si se omite, 15 segundos.',
  ],
  'forwarding-rule.group': [
    'Andernfalls werden die Ziele der Reihe nach gerufen.',
    'Иначе адресаты вызываются по порядку.',
    'De lo contrario, se llama a los destinos uno tras otro.',
  ],
  'forwarding-rule.to': [
    'Die Ziele in der Reihenfolge, in der sie gerufen werden.',
    'Адресаты в том порядке, в котором они вызываются.',
    'Los destinos, en el orden en que se les llama.',
  ],

  'star-code-actions.log-in': ['Meldet den Agenten an.', 'Выполняет вход оператора в систему.', 'Conecta al agente.'],
  'star-code-actions.log-out': ['Meldet den Agenten ab.', 'Выполняет выход оператора из системы.', 'Desconecta al agente.'],
  'star-code-actions.ready': ['Setzt den Agenten auf „Bereit“.', 'Переводит оператора в статус «Готов».', 'Pone al agente en «Disponible».'],
  'star-code-actions.not-ready': [
    'Setzt den Agenten auf „Nicht bereit“, auf Wunsch mit Pausengrund.',
    'Переводит оператора в статус «Не готов». Можно указать причину перерыва.',
    'Pone al agente en «No disponible», opcionalmente con un motivo de pausa.',
  ],
  'star-code-actions.end-wrap-up': ['Beendet die Nachbearbeitung des Agenten.', 'Завершает постобработку оператора.', 'Finaliza el trabajo posterior del agente.'],
  'star-code-actions.pick-up': [
    'Holt einen Anruf heran, der bei Kollegen klingelt. Für einen bestimmten Kollegen folgt dem Code dessen Nebenstelle oder Name.',
    'Перехватывает звонок коллеги. Чтобы выбрать коллегу, наберите после кода его внутренний номер или имя.',
    'Captura una llamada que le suena a un compañero. Para un compañero concreto, se marca su extensión o su nombre tras el código.',
  ],
  'star-code-actions.listen': [
    'Der Supervisor hört ein Gespräch mit. Dem Code folgt die Nebenstelle oder der Name des Agenten.',
    'Супервизор слушает разговор. После кода наберите внутренний номер или имя оператора.',
    'El supervisor escucha una llamada. Tras el código se marca la extensión o el nombre del agente.',
  ],
  'star-code-actions.whisper': [
    'Wie „Mithören“, aber der Agent hört den Supervisor.',
    'Как «Слушать», но оператор слышит супервизора.',
    'Como «Escuchar», pero el agente oye al supervisor.',
  ],
  'star-code-actions.barge': [
    'Wie „Mithören“, aber Agent und Kunde hören den Supervisor.',
    'Как «Слушать», но супервизора слышат и оператор, и клиент.',
    'Como «Escuchar», pero el agente y el cliente oyen al supervisor.',
  ],
  'star-code-actions.take-over': [
    'Der Supervisor ersetzt den Agenten im Gespräch. Dem Code folgt dessen Nebenstelle oder Name.',
    'Супервизор заменяет оператора в разговоре. После кода наберите внутренний номер или имя оператора.',
    'El supervisor reemplaza al agente en la llamada. Tras el código se marca la extensión o el nombre del agente.',
  ],
  'star-code-actions.follow': [
    'Wie „Mithören“, aber der Supervisor wird auch bei jedem weiteren Gespräch des Agenten angerufen.',
    'Как «Слушать», но супервизор получает вызов и при каждом следующем звонке оператора.',
    'Como «Escuchar», pero también se llama al supervisor en cada llamada posterior del agente.',
  ],
  'star-code-actions.stop-monitoring': [
    'Der Supervisor hört nicht mehr mit und folgt dem Agenten nicht mehr.',
    'Супервизор перестаёт слушать разговор или следить за оператором.',
    'El supervisor deja de escuchar y de seguir al agente.',
  ],
  'star-code-actions.close': [
    'Schließt für den Rest des Tages. Mit *1800 nach dem Code wird nur bis 18:00 geschlossen.',
    'Включает нерабочее время до конца дня. Если набрать после кода *1800 — только до 18:00.',
    'Cierra durante el resto del día. Con *1800 tras el código, solo cierra hasta las 18:00.',
  ],
  'star-code-actions.open': ['Hebt eine manuelle Schließung auf.', 'Отменяет закрытие, сделанное вручную.', 'Anula un cierre manual.'],
  'star-code-actions.disposition': [
    'Setzt den Ergebniscode des laufenden oder letzten Anrufs. Er muss in der Liste der Ergebniscodes stehen.',
    'Задаёт результат текущего или последнего звонка. Он должен быть в списке результатов звонков.',
    'Define la tipificación de la llamada actual o de la última. Debe estar en la lista de tipificaciones.',
  ],
  'star-code-actions.voicemail': ['Spielt die Voicemails des Agenten ab.', 'Воспроизводит голосовые сообщения оператора.', 'Reproduce los mensajes de voz del agente.'],
};
