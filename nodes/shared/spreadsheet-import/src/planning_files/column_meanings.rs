//! What a column can mean, and the headers by which each kind of file shows it.

/// The meaning of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    Date,
    Start,
    /// A time of day. It becomes `Start` once the other columns are known.
    Time,
    EndDate,
    End,
    TimeZone,
    /// One day of a grid, whose header is the date.
    Day,
    Calls,
    Handled,
    HandleTime,
    TotalHandleTime,
    IntervalLength,
    /// Shows that each row is one call.
    CallId,
    Queue,
    MediaType,
    /// Divides an interval into rows that are added up, such as by language.
    Breakdown,
    Agent,
    AgentAlternative,
    FirstName,
    LastName,
    Activity,
    /// Takes the place of the activity, unless it is empty.
    Exception,
    Ignore,
}

/// The columns of one kind of file.
pub(super) struct FileFormat {
    /// The comma-separated headers of each column. If a sheet has several, the first in this list wins.
    pub(super) headers: &'static [(Column, &'static str)],
    /// What a column's header must not mention unless the user has decided what it means.
    pub(super) decisive_words: &'static str,
    /// The same for the whole text of any of its cells.
    pub(super) decisive_values: &'static str,
    /// What causes a warning if the header of an ignored column mentions it.
    pub(super) doubtful_words: &'static str,
    /// In a grid, the meanings of the first column and of the days' cells.
    pub(super) grid: [Column; 2],
    /// The standard headers, for error messages.
    pub(super) description: &'static str,
}

const TIME_ZONE: (Column, &str) = (
    Column::TimeZone,
    "time zone,tz,time zone name,utc offset,gmt offset,gmt,zeitzone,часовой пояс,zona horaria",
);

pub(super) const HISTORY: FileFormat = FileFormat {
    headers: &[
        (Column::Date, "start date,date,call date,datum,fecha,дата,day,tag"),
        (
            Column::Start,
            "start,start time,interval start,interval start time,start interval,period start,\
             start date time,timestamp,date time,begin,from,beginn,startzeit,von,début,inicio,начало,\
             interval start utc date,enqueue timestamp,initiation timestamp,call start,arrival time",
        ),
        (
            Column::Time,
            "time,time of day,uhrzeit,zeit,heure,hora,время,interval,intervall,интервал,intervalo,period,\
             time slot,half hour,hour",
        ),
        TIME_ZONE,
        (
            Column::Calls,
            "calls offered,offered calls,offered,contacts offered,offer,angeboten,\
             angebotene anrufe,llamadas ofrecidas,calls,incoming contact volume,\
             contacts queued,contacts incoming,incoming calls,inbound calls,calls received,\
             call volume,call count,number of calls,total calls,volume,contacts,chats,emails,\
             anrufe,appels,llamadas,звонки,вызовы",
        ),
        (
            Column::HandleTime,
            "aht seconds,aht,average handle time,avg handle time,average handling time,\
             avg handling time,avg handle,handle time,handling time,bearbeitungszeit,dmt,tmo",
        ),
        (Column::TotalHandleTime, "total handle time,total handling time,total handle"),
        (
            Column::Handled,
            "handled,interactions handled,contacts handled,calls handled,answered,calls answered",
        ),
        (Column::Queue, "queue,queue name,warteschlange,cola,очередь"),
        (Column::MediaType, "media type,channel type,channel,kanal,канал,canal"),
        (Column::Breakdown, "language,skill set,skill,skills,sprache,язык,idioma"),
        (Column::IntervalLength, "interval duration,interval length,time interval"),
        (Column::CallId, "call id,contact id,conversation id,interaction id,unique id"),
    ],
    decisive_words: "timezone zeitzone zonahoraria mediatype",
    decisive_values: "am pm a.m. p.m.",
    doubtful_words: "direction channel media offset utc",
    grid: [Column::Start, Column::Calls],
    description: "start and calls, and optionally queue and aht_seconds",
};

pub(super) const SHIFTS: FileFormat = FileFormat {
    headers: &[
        (
            Column::Agent,
            "agent,login,agent login,user name,email,email address,agent name,user,employee,\
             employee name,full name,name,agent id,mitarbeiter,agente,оператор,сотрудник,empleado,\
             work email,member,logon id,employee id,employee number,personalnummer,tv id,id",
        ),
        (Column::AgentAlternative, "agent alternative"),
        (Column::FirstName, "first name,given name,vorname,prénom,имя,nombre"),
        (Column::LastName, "last name,surname,family name,nachname,фамилия,apellido,apellidos"),
        (
            Column::Date,
            "start date,date,shift date,schedule date,datum,fecha de inicio,fecha,дата,day,tag,\
             exc date,sched date",
        ),
        (
            Column::Start,
            "start,start time,activity start,shift start,shift start time,start date time,begin,\
             from,beginn,startzeit,von,début,inicio,hora de inicio,начало",
        ),
        (Column::Time, "time,shift,hours,zeit,schicht,время,смена,turno,horario"),
        (Column::EndDate, "end date,enddatum,fecha de fin"),
        (
            Column::End,
            "end,end time,activity end,shift end,shift end time,end date time,finish,stop,to,until,\
             ende,endzeit,bis,fin,hora de fin,конец,окончание",
        ),
        TIME_ZONE,
        (
            Column::Activity,
            "activity,activity name,activity type,activity code,shift activity,task,type,\
             aktivität,tätigkeit,activité,actividad,активность",
        ),
        (
            Column::Exception,
            "exception,exception code,time off reason,absence,abwesenheit,ausencia",
        ),
    ],
    decisive_words: "timezone zeitzone exception absence absent abwesenheit timeoff vacation holiday \
                     leave sickness sick pto off dayoff urlaub krank zonahoraria ausencia vacaciones",
    decisive_values: "am pm a.m. p.m. vacation vac holiday leave pto sick training meeting coaching \
                      lunch break absent absence off restday noshow urlaub krank schulung abwesend frei \
                      vacaciones ausente baja libre descanso formación",
    doubtful_words: "status break lunch meal pause cancel approv label queue channel media offset",
    grid: [Column::Agent, Column::Start],
    description: "agent, start and end, and optionally date and activity",
};

/// The meanings of the first columns of Calabrio's queue data, which has 21 columns and no header.
/// Calls that overflowed into a queue are offered to it, and talk and wrap-up are its handle time.
pub(super) const CALABRIO: [Column; 14] = {
    use Column::{
        Calls, Date, Handled, Ignore, IntervalLength, Queue, Start, TotalHandleTime as Total,
    };
    [
        IntervalLength,
        Date,
        Start,
        Ignore,
        Queue,
        Calls,
        Calls,
        Ignore,
        Ignore,
        Handled,
        Ignore,
        Ignore,
        Total,
        Total,
    ]
};

impl Column {
    /// Returns the name by which mappings refer to the meaning.
    pub(super) const fn id(self) -> &'static str {
        match self {
            Self::Date => "date",
            Self::Start | Self::Time => "start",
            Self::EndDate => "end_date",
            Self::End => "end",
            Self::TimeZone => "time_zone",
            Self::Day => "day",
            Self::Calls => "calls",
            Self::Handled => "handled",
            Self::HandleTime => "aht_seconds",
            Self::TotalHandleTime => "total_handle_time",
            Self::IntervalLength => "interval_length",
            Self::CallId => "call_id",
            Self::Queue => "queue",
            Self::MediaType => "media_type",
            Self::Breakdown => "breakdown",
            Self::Agent => "agent",
            Self::AgentAlternative => "agent_alternative",
            Self::FirstName => "first_name",
            Self::LastName => "last_name",
            Self::Activity => "activity",
            Self::Exception => "exception",
            Self::Ignore => "ignore",
        }
    }

    /// Returns true if several columns that the user has given this meaning are added up.
    pub(super) const fn is_summed(self) -> bool {
        matches!(self, Self::Calls | Self::Handled | Self::HandleTime | Self::TotalHandleTime)
    }
}

impl FileFormat {
    /// Returns the meanings that a user can choose.
    pub(super) fn meanings(&self) -> impl Iterator<Item = Column> {
        let columns = self.headers.iter().map(|(column, _)| *column);
        columns.filter(|column| *column != Column::Time).chain([Column::Ignore])
    }

    pub(super) fn is_history(&self) -> bool {
        self.grid[1] == Column::Calls
    }
}
