import java.util.Scanner;
import org.apache.spark.api.java.function.VoidFunction2;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.StreamingQuery;
import org.apache.spark.sql.streaming.Trigger;

/**
 * SparkCollect DIRECTORY prints the values of the topics clicks and quiet, with the default options of Structured Streaming.
 * The command "read BOOTSTRAP" on stdin starts a query from its checkpoint, and stops it when it has read all.
 */
public class SparkCollect {
    public static void main(String[] args) {
        var spark = SparkSession.builder().master("local[1]").config("spark.ui.enabled", false).config("spark.log.level", "ERROR")
            .config("spark.sql.warehouse.dir", args[0] + "/warehouse").getOrCreate();
        VoidFunction2<Dataset<Row>, Long> print = (rows, id) -> rows.collectAsList().forEach(row -> System.out.println("value " + row.getString(0)));
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            try {
                StreamingQuery query = spark.readStream().format("kafka").option("kafka.bootstrap.servers", lines.nextLine().split(" ")[1])
                    .option("subscribe", "clicks,quiet").option("startingOffsets", "earliest").load().selectExpr("CAST(value AS STRING)")
                    .writeStream().trigger(Trigger.ProcessingTime(500)).option("checkpointLocation", args[0] + "/checkpoint").foreachBatch(print).start();
                query.processAllAvailable();
                query.stop();
                System.out.println("answer ok");
            } catch (Exception e) {
                System.out.println("answer " + e);
            }
        }
        Runtime.getRuntime().halt(0);
    }
}
