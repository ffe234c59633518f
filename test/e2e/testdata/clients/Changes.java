import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** A source connector that sends the lines KEY=VALUE of its config "file" from its stored position, as one for the log of a database does. */
public class Changes extends Ticks {
    public Class<? extends Task> taskClass() { return Reader.class; }

    public static class Reader extends SourceTask {
        private static final Map<String, String> SOURCE = Map.of("source", "database");
        private Map<String, String> configs;
        private int next;

        public String version() { return "1"; }
        public void stop() {}

        public void start(Map<String, String> configs) {
            this.configs = configs;
            var stored = context.offsetStorageReader().offset(SOURCE);
            next = stored == null ? 0 : ((Number) stored.get("next")).intValue();
        }

        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(200);
            var records = new ArrayList<SourceRecord>();
            try {
                for (var lines = Files.readAllLines(Path.of(configs.get("file"))); next < lines.size(); ) {
                    var row = lines.get(next++).split("=");
                    records.add(new SourceRecord(SOURCE, Map.of("next", next), configs.get("topic"), Schema.STRING_SCHEMA, row[0], Schema.STRING_SCHEMA, row[1]));
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return records;
        }
    }
}
